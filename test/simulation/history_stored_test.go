package simulation

// These histories are written out, so that no change to the generator can alter them. A failed history prints itself in this form.

// shortHistories each need several faults to show one mistake.
var shortHistories = map[string]history{
	"a machine in a boot loop restarts just after a new leader has announced its power-off": {site{
		platform: "openbmc", mode: "Fence", size: 3, seed: 220036, distribution: "talos-cilium",
		followsManual: true, alertmanagerNode: "node-2", slowServer: "node-1", imperfections: []imperfection{"shared-port"},
	}, []historyStep{
		stepAt(0, "brief-isolation", "node-1", 8, 4669692795019596854),
		stepAt(414, "bmc-restart-in-outage", "node-1", 298, 9842586645408693844),
		stepAt(942, "bmc-restart-in-outage", "node-2", 264, 11592802726002428975),
		stepAt(1436, "bmc-restart-in-outage", "node-3", 282, 13926558275341034650),
		stepAt(1809, "boot-loop", "node-2", 1328, 721123836779209764),
		stepAt(1841, "request-power-on", "node-2", 0, 15286804108772777221),
		stepAt(1849, "slow-restart", "node-2", 0, 1382708001722393214),
		stepAt(2226, "slow-drain", "node-2", 404, 14083321284043763477),
		stepAt(2332, "hang", "node-3", 175, 5235827678625959101),
		stepAt(2416, "request-power-off", "node-3", 0, 11737743740283810588),
	}},
	"the quorum holds a requested power-off of a drained node": {site{
		platform: "ipmi", mode: "Fence", size: 6, seed: 208, distribution: "kubeadm-calico",
		followsManual: true, alertmanagerNode: "node-3", slowServer: "node-6", imperfections: []imperfection{"shared-port"},
	}, []historyStep{
		stepAt(0, "boot-loop", "node-6", 179, 18145075551310938315),
		stepAt(58, "request-power-on", "node-6", 0, 12729712396891798074),
		stepAt(359, "kured-unreported", "node-6", 429, 3270391160962636498),
		stepAt(397, "hang", "node-4", 411, 1339633516818284208),
		stepAt(469, "request-power-on", "node-4", 0, 17151299820893205204),
		stepAt(955, "slow-drain", "node-5", 357, 14124065319036847186),
		stepAt(967, "isolated-node", "node-6", 1048, 707769132938088870),
		stepAt(982, "request-power-on", "node-6", 0, 11009447235862383557),
		stepAt(1010, "handover", "node-6", 0, 2491803454595948649),
	}},
	"a new leader has read only the watchdog when a requested power-off is held": {site{
		platform: "ipmi", mode: "guide", size: 5, seed: 144, distribution: "k3s-longhorn",
		followsManual: true, alertmanagerNode: "node-5", imperfections: []imperfection{"watchdog", "leftovers"},
	}, []historyStep{
		stepAt(0, "dead-kubelet", "node-5", 275, 17010864519382874467),
		stepAt(42, "slow-drain", "node-4", 233, 7081606823247435301),
		stepAt(70, "request-power-on", "node-5", 0, 8426871037951748937),
		stepAt(150, "handover", "node-5", 0, 3932619763239652849),
	}},
	"a machine that you start before its proof is powered off again for the same request": {site{
		platform: "redfish", mode: "Fence", size: 3, seed: 88, distribution: "kubeadm-calico",
		leaderFails: true, followsManual: true, alertmanagerNode: "node-1", slowServer: "node-1", imperfections: []imperfection{"shared-port", "false-off"},
	}, []historyStep{
		stepAt(0, "dead-kubelet", "node-3", 522, 11841009693344065406),
		stepAt(13, "slow-drain", "node-1", 86, 15652309241213744755),
		stepAt(102, "request-power-off", "node-3", 0, 2853813777901472214),
		stepAt(147, "handover", "node-3", 0, 17200048323727702075),
	}},
	"a request that a restart has voided starts no machine": {site{
		platform: "ipmi", mode: "guide", size: 3, seed: 141, distribution: "k3s-longhorn",
		followsManual: true, imperfections: []imperfection{"forgotten-node", "leftovers"},
	}, []historyStep{
		stepAt(0, "lasting-broken-runtime", "node-2", 1422, 13954342727348351052),
		stepAt(90, "handover", "node-2", 0, 3083262589362978712),
		stepAt(312, "talos", "node-2", 102, 7623784311263228222),
		stepAt(735, "interrupted-drain", "node-1", 52, 939432954341490894),
		stepAt(1074, "leader-loses-pager", "node-1", 475, 14268438937610843700),
		stepAt(1090, "interrupted-drain", "node-2", 22, 9362059650368100441),
		stepAt(1130, "boot-loop", "node-1", 1022, 7475493217908137400),
		stepAt(1190, "request-power-on", "node-1", 0, 7873405009373179321),
		stepAt(1227, "handover", "node-1", 0, 13855788808281078098),
		stepAt(1415, "interrupted-drain", "node-3", 11, 1680492604671291828),
		stepAt(1617, "etcd-alarm", "node-1", 92, 3080922423412203059),
	}},
	"a node fails again before its untaint, and the next request wants a power-on": {site{
		platform: "ipmi", mode: "Fence", size: 4, seed: 168, distribution: "k3s-longhorn",
		leaderFails: false, followsManual: true, deadMansSwitch: false, withPager: false, imperfections: []imperfection{"false-off", "leftovers"},
	}, []historyStep{
		stepAt(0, "kubelet-stops", "node-4", 379, 4343921356517118790),
		stepAt(84, "request-power-off", "node-4", 0, 15684046063827335956),
		stepAt(634, "kubelet-stops", "node-4", 259, 3708414521042576449),
		stepAt(747, "request-power-on", "node-4", 0, 12014272968622104564),
	}},
	"the leader changes while it stores the second case of a flapping node": {site{
		platform: "openbmc", mode: "guide", size: 6, seed: 270237, distribution: "kubeadm-calico",
		leaderFails: true, followsManual: true, imperfections: []imperfection{"watchdog", "channel-secret", "shared-port", "false-off", "leftovers"},
	}, []historyStep{
		stepAt(0, "broken-runtime", "node-6", 445, 8527448535051525183),
		stepAt(4, "slow-drain", "node-4", 241, 12990856137332867850),
		stepAt(1224, "dead-kubelet", "node-4", 400, 2131670290242793474),
		stepAt(1306, "request-power-on", "node-4", 0, 13262729153607448273),
		stepAt(1889, "dead-kubelet", "node-4", 750, 13955669112746837926),
		stepAt(1925, "leader-loses-pager", "node-4", 224, 4641182089661139384),
		stepAt(1929, "request-power-on", "node-4", 0, 10944087990963616863),
		stepAt(1938, "handover", "node-4", 0, 17020433355591171555),
		stepAt(3054, "dead-kubelet", "node-4", 390, 8648246117885360921),
		stepAt(3082, "leader-loses-bmcs", "node-4", 522, 4694644628306960414),
		stepAt(3126, "request-power-off", "node-4", 0, 13772416157340781650),
	}},
	"a machine stays off after the second power-off for one request": {site{
		platform: "redfish", mode: "guide", size: 3, seed: 270217, distribution: "kubeadm-calico",
		followsManual: true, alertmanagerNode: "node-3", imperfections: []imperfection{"no-reset-time", "forgotten-node", "channel-secret", "shared-port"},
	}, []historyStep{
		stepAt(0, "kubelet-stops", "node-1", 142, 2483003883232834741),
		stepAt(40, "request-power-off", "node-1", 0, 8589190854226911775),
	}},
	"a storm begins as a leader behind a shared port steps aside": {site{
		platform: "redfish", mode: "guide", size: 3, seed: 137, distribution: "kubeadm-calico",
		leaderFails: true, followsManual: true, alertmanagerNode: "node-1", imperfections: []imperfection{"no-reset-time", "shared-port"},
	}, []historyStep{
		stepAt(0, "cordoned-service-restart", "node-2", 150, 18037028007317066264),
		stepAt(67, "dead-kubelet", "node-1", 704, 16033091735341842150),
	}},
	"a node that shuts down before it is Ready again keeps its page": {site{
		platform: "ipmi", mode: "Confirm", size: 3, seed: 228, distribution: "k3s-longhorn",
		followsManual: true, slowServer: "node-3", imperfections: []imperfection{"leftovers"},
	}, []historyStep{
		stepAt(0, "crash-dump", "node-2", 288, 1883523134333330466),
		stepAt(100, "incomplete-shutdown", "node-2", 71, 12734661878891719376),
	}},
	"a new leader pages before it has repeated a watchdog's proof": {site{
		platform: "redfish", mode: "guide", size: 6, seed: 215001, distribution: "talos-cilium", leaderFails: true, followsManual: true,
		slowServer: "node-3", imperfections: []imperfection{"watchdog", "no-reset-time", "forgotten-node", "channel-secret", "leftovers"},
	}, []historyStep{
		stepAt(0, "slow-drain", "node-4", 85, 6360133458430418752),
		stepAt(73, "slow-boot-after-hang", "node-6", 794, 13135570323177829633),
		stepAt(112, "leader-loses-bmcs", "node-6", 673, 12406221842542128223),
	}},
	"a flapping node keeps its page about a forced detach": {site{
		platform: "aws", mode: "Fence", size: 3, seed: 310122, distribution: "kubeadm-calico",
		leaderFails: true, followsManual: true, alertmanagerNode: "node-3", imperfections: []imperfection{"leftovers"},
	}, []historyStep{
		stepAt(0, "slow-boot", "node-3", 208, 1586330780736546092),
		stepAt(405, "slow-boot", "node-3", 330, 2335744096713040425),
		stepAt(1086, "kured-unreported", "node-3", 404, 16281015149078813591),
		stepAt(1296, "boot-loop", "node-3", 466, 18010095069458209685),
	}},
	"the page follows when the only replica with a network regains its route to the pager": {site{
		platform: "vsphere", mode: "guide", size: 3, seed: 247, distribution: "kubeadm-calico", followsManual: true,
	}, []historyStep{
		stepAt(0, "isolated-node", "node-2", 165, 12359144996042012385),
		stepAt(558, "leader-loses-pager", "node-3", 767, 12032648616855833332),
		stepAt(675, "broken-runtime", "node-3", 243, 2637694468270046899),
		stepAt(681, "undrained-reboot", "node-2", 32, 3514606003484152737),
		stepAt(753, "switch-quorum", "node-1", 712, 16647066222152105222),
	}},
	"a workload that restarts during a long proof is no longer shown as down": {site{
		platform: "ipmi", mode: "guide", size: 4, seed: 270117, distribution: "kubeadm-calico",
		followsManual: true, alertmanagerNode: "node-4", imperfections: []imperfection{"forgotten-node", "shared-port", "leftovers"},
	}, []historyStep{
		stepAt(0, "standby-loses-pager", "node-3", 748, 6913829114104678570),
		stepAt(48, "power-loss", "node-3", 862, 14224994838448229572),
		stepAt(98, "slow-boot-after-hang", "node-2", 288, 11887942564916423637),
	}},
	"a guest that stops while a host is lost may have run on that host": {site{
		platform: "vsphere", mode: "guide", size: 6, seed: 200031, distribution: "talos-cilium", followsManual: true, imperfections: []imperfection{"leftovers"},
	}, []historyStep{
		stepAt(0, "leader-loses-some-bmcs", "node-4", 701, 3077631775486468746),
		stepAt(1564, "slow-boot-after-hang", "node-4", 206, 7530547906664786909),
		stepAt(1568, "isolated-host", "node-3", 363, 8866971316448834150),
		stepAt(1605, "undetected-shutdown", "node-3", 870, 14647423938727124246),
	}},
	"a shared page about BMCs may end before that of a node that has just failed": {site{
		platform: "ipmi", mode: "Fence", size: 5, seed: 190036, distribution: "talos-cilium", followsManual: true, alertmanagerNode: "node-3",
	}, []historyStep{
		stepAt(0, "management-outage", "node-2", 1470, 2297965331711588647),
		stepAt(1468, "dead-bmc", "node-5", 187, 7031185958996713776),
	}},
	"a DaemonSet's volume counts again once its node is uncordoned": {site{
		platform: "aws", mode: "Fence", size: 3, seed: 190008, distribution: "talos-cilium", followsManual: true, imperfections: []imperfection{"leftovers"},
	}, []historyStep{
		stepAt(0, "drained-reboot", "node-2", 300, 2042007848426789449),
		stepAt(193, "hang", "node-2", 153, 11143185125125784143),
	}},
	"a new leader sends the page that its predecessor could not": {site{platform: "ipmi", mode: "Confirm", size: 3, seed: 1, followsManual: true}, []historyStep{
		stepAt(0, "leader-loses-pager", "node-1", 900, 1),
		stepAt(10, "hang", "node-1", 900, 2),
		stepAt(280, "handover", "node-1", 0, 3),
	}},
	"a new leader may repeat a warning into its open incident": {site{
		platform: "ipmi", mode: "guide", size: 3, seed: 1798802465027, distribution: "talos-cilium", followsManual: true,
	}, []historyStep{
		stepAt(0, "drained-without-reboot", "node-1", 762, 13074537174508996362),
		stepAt(960, "drained-without-reboot", "node-3", 100, 11868691633021278361),
	}},
	"a stuck pod does not hide a dead BMC": {manualsSite(3), []historyStep{
		stepAt(0, "replaced-pod", "node-1", 1800, 1),
		stepAt(400, "long-bmc-update", "node-1", 1300, 2),
	}},
	"one command covers the guests of a dead host": {site{platform: "proxmox", mode: "guide", size: 9, seed: 101, followsManual: true}, []historyStep{
		stepAt(0, "dead-host", "node-1", 150, 1),
	}},
	"a new leader reads the machine before it reports a conflict": {site{
		platform: "openbmc", mode: "guide", size: 3, seed: 1798731049234, distribution: "talos-cilium",
		leaderFails: true, followsManual: true, alertmanagerNode: "node-1", imperfections: []imperfection{"watchdog", "channel-secret"},
	}, []historyStep{
		stepAt(0, "hang", "node-1", 1444, 14884911464073532898),
		stepAt(71, "late-confirmation", "node-2", 175, 1382706162228467367),
	}},
	"the end of a storm does not resolve the incident of a node that stays down": {site{
		platform: "proxmox", mode: "Fence", size: 6, seed: 1798731049147, distribution: "k3s-longhorn",
		followsManual: true, imperfections: []imperfection{"forgotten-node"},
	}, []historyStep{
		stepAt(0, "dead-host", "node-1", 456, 6811238019709152107),
		stepAt(519, "boot-loop", "node-4", 924, 4859523174259453505),
		stepAt(534, "switch-storm", "node-1", 453, 9348036185693361041),
	}},
	"a flapping node whose provider refuses the login is offered no power-off": {site{
		platform: "vsphere", mode: "Confirm", size: 3, seed: 270182, distribution: "talos-cilium", followsManual: true, alertmanagerNode: "node-1",
	}, []historyStep{
		stepAt(0, "flapping", "node-2", 412, 9126078405832445821),
		stepAt(914, "password", "node-1", 79, 15704556775803679254),
	}},
	"a storm's cooldown does not end the wait for a drained node": {site{
		platform: "ipmi", mode: "Confirm", size: 4, seed: 57, distribution: "kubeadm-calico", leaderFails: true, followsManual: true,
	}, []historyStep{
		stepAt(0, "hang", "node-2", 137, 5279738475640145919),
		stepAt(68, "bmc-restart-in-outage", "node-2", 282, 11932086284776007565),
		stepAt(82, "forced-deletion", "node-3", 96, 1673408041482252659),
	}},
	"a refused request leaves the lost member its own page": {site{
		platform: "ipmi", mode: "guide", size: 3, seed: 1, followsManual: true,
	}, []historyStep{
		stepAt(0, "late-confirmation", "node-1", 2200, 1),
		stepAt(300, "nodefence-upgrade", "node-2", 40, 2),
	}},
	"a member that is lost during an outage pages 30 minutes after its end": {site{
		platform: "vsphere", mode: "guide", size: 3, seed: 1798967609003, distribution: "talos-cilium",
		leaderFails: true, followsManual: true, imperfections: []imperfection{"channel-secret"},
	}, []historyStep{
		stepAt(0, "slow-drain", "node-3", 179, 5857699348632872135),
		stepAt(13, "undetected-shutdown", "node-1", 1169, 591214144450060591),
		stepAt(1224, "undrained-reboot", "node-2", 36, 9216954954833686304),
		stepAt(2737, "incomplete-shutdown", "node-3", 13, 3758109296063448161),
		stepAt(2746, "incomplete-shutdown", "node-1", 434, 15450783057806145951),
		stepAt(4853, "cordoned-service-restart", "node-3", 150, 5933001328153715233),
	}},
	"a member that returns broken keeps its time": {site{
		platform: "ipmi", mode: "Fence", size: 6, seed: 1798711769025, distribution: "kubeadm-calico", followsManual: true,
	}, []historyStep{
		stepAt(0, "undetected-shutdown", "node-4", 1497, 2450388066039854330),
		stepAt(1581, "broken-runtime", "node-4", 519, 16301252915975475054),
	}},
	"a false Off during an upgrade is a contradiction": {site{
		platform: "ipmi", mode: "Confirm", size: 3, seed: 1798711769061, distribution: "kubeadm-calico",
		followsManual: true, imperfections: []imperfection{"forgotten-node", "false-off"},
	}, []historyStep{
		stepAt(0, "kubeadm", "node-3", 104, 17439461069137889902),
		stepAt(194, "false-off", "node-3", 269, 18142096099287448852),
	}},
	"another node's repair does not interrupt a BMC's restart": {site{
		platform: "ipmi", mode: "guide", size: 3, seed: 1798826509080, distribution: "kubeadm-calico",
		followsManual: true, imperfections: []imperfection{"false-off"},
	}, []historyStep{
		stepAt(0, "hang", "node-2", 978, 9985069831895537062),
		stepAt(883, "bmc-restart-in-outage", "node-1", 253, 7238835549521102415),
	}},
	"the page about a flapping node resumes after another warning": {site{
		platform: "openbmc", mode: "guide", size: 4, seed: 1798658314072, distribution: "talos-cilium",
		followsManual: true, alertmanagerNode: "node-4",
	}, []historyStep{
		stepAt(0, "hang", "node-1", 449, 4982714592941716363),
		stepAt(724, "failed-power-off", "node-1", 229, 13804438732769175845),
		stepAt(1408, "failed-power-off", "node-1", 386, 18200649712490218509),
	}},
	"Kubernetes gets its grace period after an outage": {site{
		platform: "aws", mode: "Fence", size: 4, seed: 1798597698223, distribution: "talos-cilium",
		leaderFails: false, deadMansSwitch: true, withPager: true,
	}, []historyStep{
		stepAt(0, "kured-unreported", "node-4", 452, 7903481578458447500),
		stepAt(32, "etcd-defragmentation", "node-2", 107, 2410670094550121657),
		stepAt(44, "kubelet-stops", "node-4", 194, 15371014762537941922),
	}},
	"a Lease that is stale after an outage starts no storm": {site{
		platform: "proxmox", mode: "guide", size: 3, seed: 1798597698001, distribution: "talos-cilium",
		leaderFails: true, deadMansSwitch: true, withPager: false, alertmanagerNode: "node-3",
	}, []historyStep{
		stepAt(0, "hang", "node-2", 290, 4561370722206644472),
		stepAt(588, "hang", "node-2", 493, 3934211693345323362),
		stepAt(1292, "hang", "node-2", 129, 3684488913959217601),
		stepAt(1614, "hang", "node-2", 192, 14905663918905881569),
		stepAt(2646, "lasting-broken-runtime", "node-3", 476, 5383018293894707386),
		stepAt(2690, "etcd-full", "node-2", 225, 886326349734838359),
	}},
	"a power-off that is seconds away pages nobody": {site{
		platform: "ipmi", mode: "guide", size: 4, seed: 1798591814141, distribution: "talos-cilium",
		leaderFails: false, deadMansSwitch: true, withPager: true, alertmanagerNode: "node-1",
	}, []historyStep{
		stepAt(0, "graceful-shutdown", "node-4", 116, 2051776427229749081),
		stepAt(249, "kubelet-stops", "node-1", 581, 13145801906982467551),
		stepAt(278, "forced-deletion", "node-1", 96, 1479918789169056286),
		stepAt(360, "brief-isolation", "node-1", 7, 760849860686350965),
	}},
	"a proof that a new leader restarts pages nobody": {site{
		platform: "redfish", mode: "guide", size: 6, seed: 1798589109689, distribution: "k3s-longhorn",
		leaderFails: true, deadMansSwitch: true, withPager: false,
	}, []historyStep{
		stepAt(0, "incomplete-shutdown", "node-3", 455, 7431133942053275937),
		stepAt(38, "pause-ends", "node-1", 0, 6939680564590766241),
	}},
	"a replica that is cut off just after its start pages nobody": {site{
		platform: "ipmi", mode: "Confirm", size: 4, seed: 1798597698226, distribution: "talos-cilium",
		leaderFails: false, deadMansSwitch: true, withPager: true, slowServer: "node-3",
	}, []historyStep{
		stepAt(0, "talos", "node-1", 78, 1311088115162569781),
		stepAt(308, "interrupted-drain", "node-3", 51, 9553679497538343401),
		stepAt(318, "isolated-node", "node-1", 435, 3836562428197024777),
		stepAt(388, "crash-dump", "node-3", 239, 16406871963881913779),
	}},
	"a replica that lists the Nodes late keeps the time of the failure": {site{
		platform: "ipmi", mode: "Fence", size: 3, seed: 1798587677279, distribution: "kubeadm-calico",
		leaderFails: true, deadMansSwitch: true, withPager: false, slowServer: "node-3",
	}, []historyStep{
		stepAt(0, "slow-boot-after-hang", "node-1", 1337, 17085117236527691335),
		stepAt(70, "interrupted-drain", "node-2", 42, 10126034957082884941),
	}},
	"a replica whose network returns reports a lost quorum soon": {site{
		platform: "ipmi", mode: "guide", size: 3, seed: 1798601973081, distribution: "kubeadm-calico",
		leaderFails: false, deadMansSwitch: true, withPager: true, alertmanagerNode: "node-3", imperfections: []imperfection{"forgotten-node"},
	}, []historyStep{
		stepAt(0, "crash-dump", "node-3", 979, 9898794109299012169),
		stepAt(1108, "incomplete-shutdown", "node-3", 206, 12413391780499460069),
		stepAt(1639, "incomplete-shutdown", "node-3", 301, 14536217261425955106),
		stepAt(2466, "incomplete-shutdown", "node-3", 4, 18230916479587449336),
		stepAt(3343, "slow-drain", "node-1", 346, 392815427748621725),
		stepAt(4483, "bios-update", "node-1", 689, 7485737991602650684),
		stepAt(4531, "isolated-node", "node-2", 378, 13668535719265826606),
	}},
	"the next leader resolves an alert that was never recorded": {site{
		platform: "ipmi", mode: "Fence", size: 3, seed: 1798589109461, distribution: "k3s-longhorn",
		leaderFails: false, deadMansSwitch: true, withPager: true,
	}, []historyStep{
		stepAt(0, "runtime-upgrade", "node-2", 10, 2187345036968232117),
		stepAt(10, "hang", "node-1", 115, 3060300480279941093),
		stepAt(798, "kubeadm", "node-1", 89, 7059131283076675285),
		stepAt(835, "kubelet-stops", "node-1", 124, 11083517409679268609),
		stepAt(1044, "api-restart", "node-2", 42, 8280146912977615400),
		stepAt(1054, "kubeadm", "node-1", 82, 11967465728030860245),
		stepAt(1082, "graceful-shutdown", "node-2", 1238, 8621186524489019281),
	}},
}

// sampledHistories are the whole histories that run by default.
var sampledHistories = []history{
	// A member is broken during a drain.
	{site{
		platform: "ipmi", mode: "guide", size: 3, seed: 204, distribution: "talos-cilium",
		leaderFails: true, deadMansSwitch: true, withPager: true, imperfections: []imperfection{"forgotten-node", "channel-secret"},
	}, []historyStep{
		stepAt(0, "slow-drain", "node-1", 148, 1450113561076485031),
		stepAt(27, "broken-runtime", "node-2", 672, 6884656903047138986),
		stepAt(990, "incomplete-shutdown", "node-2", 478, 3930041144254880692),
		stepAt(2055, "slow-boot-after-hang", "node-2", 301, 1490199168329552502),
		stepAt(2677, "slow-boot-after-hang", "node-1", 215, 4104694271928530243),
		stepAt(3213, "slow-boot-after-hang", "node-3", 437, 5874086155705813423),
		stepAt(4064, "boot-loop", "node-3", 1417, 14477464876750847171),
		stepAt(5938, "boot-loop", "node-3", 407, 16316932689331906052),
		stepAt(6863, "boot-loop", "node-3", 252, 13837762468271553648),
	}},
	// A Talos node is drained.
	{site{
		platform: "ipmi", mode: "Fence", size: 4, seed: 113, distribution: "talos-cilium",
		leaderFails: false, deadMansSwitch: true, withPager: true, imperfections: []imperfection{"forgotten-node"},
	}, []historyStep{
		stepAt(0, "slow-drain", "node-2", 418, 13526446826810111005),
		stepAt(742, "slow-drain", "node-1", 182, 12500674591769765563),
		stepAt(807, "slow-boot", "node-4", 209, 12008690798148797211),
		stepAt(1248, "slow-drain", "node-4", 80, 3620903927072758927),
		stepAt(1652, "slow-drain", "node-3", 270, 6903216576131992512),
		stepAt(2220, "broken-runtime", "node-4", 286, 518211135991360594),
		stepAt(2866, "broken-runtime", "node-3", 829, 664706591718329801),
		stepAt(4055, "broken-runtime", "node-2", 518, 463283187449672293),
		stepAt(4933, "broken-runtime", "node-1", 337, 17204818833723828325),
		stepAt(5360, "broken-runtime", "node-2", 319, 9148283934363798924),
		stepAt(5376, "slow-drain", "node-3", 409, 4222403540942470635),
	}},
	// A guest keeps hanging.
	{site{
		platform: "vsphere", mode: "guide", size: 3, seed: 137, distribution: "kubeadm-calico",
		leaderFails: true, deadMansSwitch: true, withPager: true, alertmanagerNode: "node-1",
	}, []historyStep{
		stepAt(0, "slow-drain", "node-3", 191, 14403303512738689735),
		stepAt(77, "hang", "node-3", 180, 12425219099338272966),
		stepAt(859, "hang", "node-3", 129, 2258334444402139637),
		stepAt(1222, "hang", "node-3", 153, 7104429889842282898),
		stepAt(1797, "hang", "node-3", 654, 17053082962394462153),
		stepAt(2386, "k3s", "node-3", 30, 1965252630291960993),
		stepAt(2754, "hang", "node-2", 179, 13473391626718050546),
		stepAt(2765, "slow-drain", "node-3", 152, 6769451652963491087),
		stepAt(3649, "brief-isolation", "node-3", 5, 6757803019884861264),
		stepAt(3996, "brief-isolation", "node-3", 8, 9706823256418018913),
		stepAt(4241, "brief-isolation", "node-3", 11, 15017734193159502129),
		stepAt(4438, "kubeadm", "node-2", 78, 12399916131370920020),
		stepAt(4475, "memory-pressure", "node-2", 14, 14471362964055397936),
		stepAt(4551, "slow-boot-after-hang", "node-1", 406, 5204131902010163687),
		stepAt(5155, "flapping", "node-1", 410, 4867901809116591029),
		stepAt(5676, "flapping", "node-3", 415, 11506736307212710253),
		stepAt(6202, "flapping", "node-2", 406, 15337292544884566799),
	}},
	// A member boots during a drain.
	{site{
		platform: "redfish", mode: "guide", size: 5, seed: 4009, distribution: "k3s-longhorn",
		leaderFails: true, deadMansSwitch: true, withPager: false, alertmanagerNode: "node-4",
	}, []historyStep{
		stepAt(0, "broken-runtime", "node-3", 519, 10354847906122203824),
		stepAt(352, "incomplete-shutdown", "node-1", 406, 11892875968333908551),
		stepAt(699, "broken-runtime", "node-5", 529, 3762697944954078958),
		stepAt(1408, "broken-runtime", "node-2", 338, 11619590549002386537),
		stepAt(1926, "broken-runtime", "node-1", 554, 6622542111915516986),
		stepAt(2660, "broken-runtime", "node-4", 94, 7651460358397452902),
		stepAt(3555, "slow-drain", "node-5", 230, 17482377482180567787),
		stepAt(3617, "hang", "node-3", 278, 6545451762546780191),
		stepAt(4522, "kubelet-stops", "node-2", 164, 3841780415998913063),
		stepAt(4652, "dead-kubelet", "node-3", 187, 3912300164414516947),
		stepAt(5202, "slow-drain", "node-5", 282, 5095137890609190095),
		stepAt(5207, "hang", "node-4", 548, 5457998333195502741),
	}},
	// Repeated failures begin during a storm's cooldown.
	{site{
		platform: "vsphere", mode: "guide", size: 4, seed: 4034, distribution: "k3s-longhorn",
		leaderFails: false, deadMansSwitch: true, withPager: true, alertmanagerNode: "node-3",
	}, []historyStep{
		stepAt(0, "forced-deletion", "node-1", 93, 3260616637182513453),
		stepAt(95, "hang", "node-2", 259, 4099370064434767575),
		stepAt(542, "runtime-upgrade", "node-3", 32, 3869118102818768740),
		stepAt(703, "runtime-upgrade", "node-1", 33, 9644214224606187653),
		stepAt(865, "runtime-upgrade", "node-4", 64, 16086404978596723989),
		stepAt(1058, "runtime-upgrade", "node-2", 54, 428779412477634557),
		stepAt(1783, "short-isolation", "node-3", 33, 6660504024874208612),
		stepAt(2020, "short-isolation", "node-4", 43, 10541955388388395737),
		stepAt(2026, "hang", "node-2", 93, 6970840632929475959),
		stepAt(2267, "short-isolation", "node-2", 35, 9588679772841865340),
		stepAt(2506, "short-isolation", "node-1", 23, 4837427464660910395),
		stepAt(3317, "long-snapshot-backup", "node-1", 45, 12264197839231584717),
		stepAt(3356, "forced-deletion", "node-4", 94, 3083613694852886794),
		stepAt(3403, "isolated-node", "node-2", 178, 10362754314682698219),
		stepAt(3753, "kubelet-stops", "node-2", 1365, 543534945545525040),
		stepAt(5423, "kubelet-stops", "node-2", 430, 12468379457240521245),
		stepAt(6284, "kubelet-stops", "node-2", 135, 8205114729318611658),
		stepAt(6680, "kubelet-stops", "node-2", 297, 12641588836080857300),
	}},
}
