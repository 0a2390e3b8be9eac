package config

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// What every configuration file begins with.
const (
	APIVersion = "nodefence.io/v1alpha1"
	Kind       = "Configuration"
)

// Configuration is one configuration file, complete with its defaults. Only
// Parse and Load make one; it never changes afterwards, so it may be shared.
type Configuration struct {
	// APIVersion is always nodefence.io/v1alpha1. Required.
	APIVersion string `json:"apiVersion"`
	// Kind is always Configuration. Required.
	Kind string `json:"kind"`
	// Providers are the ways to machines. Required: at least one.
	Providers []Provider `json:"providers"`
	// Groups say which nodes are looked after, and how. A node that is in no
	// group is left alone; for one that is in two nothing is done, and people are
	// told. Required: at least one.
	Groups []Group `json:"groups"`
	// Budget bounds how many machines are powered off at once in the whole cluster.
	Budget Budget `json:"budget"`
	// Records bounds how many closed cases and answered requests are kept.
	Records Records `json:"records"`
	// Impact says whether the leader looks ahead for the loss of each node.
	Impact Impact `json:"impact,omitzero"`
	// Kubernetes says what nodefence cannot find out of the cluster. Default: none.
	Kubernetes Kubernetes `json:"kubernetes,omitzero"`
	// Notifications are the channels by which people are told, beside log, Events and
	// metrics. Default: none.
	Notifications []Channel `json:"notifications,omitempty"`

	digest  string   // of the file and of the files that it names
	caFiles []string // the files that it names

	providerNames []string
}

// Provider is a driver with its settings.
type Provider struct {
	// Name is how groups refer to it: a DNS label, unique. Required.
	Name string `json:"name"`
	// DriverName says what speaks to the machines: the name of one of the drivers that
	// docs/providers lists. Required.
	DriverName string `json:"driver"`
	// From says where the user name and the password come from, or the kubeconfig of a driver
	// that asks a Kubernetes API. Only a driver that finds credentials by itself, as aws does,
	// can do without. Default: those that it finds.
	From CredentialSource `json:"credentials,omitzero"`
	// TLS says how endpoints prove themselves. Default: by the system's roots.
	TLS TLS `json:"tls,omitzero"`
	// Options are the driver's own; its page describes them. Default: none.
	Options Options `json:"options,omitempty"`

	path   string
	driver providers.Driver
}

// CredentialSource is where credentials are read from: exactly one field is set.
// They are read whenever they are needed, so that a rotation needs no restart.
type CredentialSource struct {
	// Secret is a Secret with the keys username and password; for a provider it may have kubeconfig instead. Default: none.
	Secret *SecretReference `json:"secret,omitempty"`
	// File is the absolute path of a YAML file with the keys username and
	// password, or of a provider's kubeconfig. Default: none.
	File string `json:"file,omitempty"`
	// Directory is the absolute path of a directory with the files username and
	// password, or a provider's kubeconfig, such as a mounted Secret. Default: none.
	Directory string `json:"directory,omitempty"`
}

// SecretReference names a Secret.
type SecretReference struct {
	// Namespace is the Secret's namespace. Required.
	Namespace string `json:"namespace"`
	// Name is the Secret's name. Required.
	Name string `json:"name"`
}

// TLS says how an endpoint proves that it is the right one. At most one of caFile, fingerprint and
// insecureSkipVerify is set; without any, the system's roots decide.
type TLS struct {
	// CAFile is the absolute path of a PEM bundle that is used instead of the
	// system's roots. It is read again when it changes. Default: none.
	CAFile string `json:"caFile,omitempty"`
	// Fingerprint pins the SHA-256 of the certificate: 64 hexadecimal digits,
	// colons allowed. Default: none.
	Fingerprint string `json:"fingerprint,omitempty"`
	// InsecureSkipVerify turns verification off: whoever can answer in the
	// endpoint's place gets the password. Default: false.
	InsecureSkipVerify bool `json:"insecureSkipVerify,omitempty"`
	// AllowRSAKeyExchange is for BMCs with old firmware that know no other exchange of keys: whoever
	// records the traffic and gets the BMC's key later can read the password in it. Default: false.
	AllowRSAKeyExchange bool `json:"allowRSAKeyExchange,omitempty"`
}

// Group is a set of nodes that are treated alike.
type Group struct {
	// Name is how cases, logs and metrics refer to the group: a DNS label, unique.
	// Required.
	Name string `json:"name"`
	// Selector says which nodes belong to the group, by their labels; `{}` selects
	// all. Required.
	Selector *metav1.LabelSelector `json:"selector"`
	// ProviderName is the name of the provider that speaks to the machines. Required.
	ProviderName string `json:"provider"`
	// Mode is how far nodefence may go. Observe: decide and report, change
	// nothing. Confirm: taint the Node of a machine that is proved off. Fence: also
	// power the machine off. Default: Confirm.
	Mode fencing.Mode `json:"mode"`
	// Addressing says where the machine of a node is. Required, except with the driver watchdog.
	Addressing Addressing `json:"machine"`
	// Also are further ways to the same machines, asked after the first: the
	// hypervisor, the outlet of a PDU. At most 7. Default: none.
	Also []Also `json:"also,omitempty"`
	// Combine is how the words of several ways become one verdict. Levels: the first
	// way that can say something counts, and the next one is asked only when those
	// before it cannot. Any: one that proves Off is enough, while no other says
	// anything else. All: each has to prove Off. Ways that disagree prove nothing.
	// Default: Levels.
	Combine fencing.Combine `json:"combine"`
	// Proof is what proves a machine off.
	Proof Proof `json:"proof"`
	// Identity is what proves that a machine is the Node's.
	Identity Identity `json:"identity"`
	// Alerts say when people are told.
	Alerts Alerts `json:"alerts"`
	// Survey says how the machines of healthy nodes are watched.
	Survey Survey `json:"survey"`
	// PowerOff says when and how a machine is powered off. Mode Fence only.
	PowerOff PowerOff `json:"powerOff"`
	// Taint says which taint is set.
	Taint Taint `json:"taint"`
	// Untaint says when the taint goes.
	Untaint Untaint `json:"untaint"`
	// LeaveAlone says which nodes are left to others.
	LeaveAlone LeaveAlone `json:"leaveAlone"`
	// Illness says what is done about nodes that run and are not well.
	Illness Illness `json:"illness"`

	path     string
	selector labels.Selector
	ways     []*Way
	policy   fencing.Policy
}

// Also is a further way to the machines of a group.
type Also struct {
	// ProviderName is the name of the provider; each way of a group has its own.
	// Required.
	ProviderName string `json:"provider"`
	// Addressing says where the machine of a node is for this provider. Required, except with the driver watchdog.
	Addressing Addressing `json:"machine"`
	// AllowUnproved accepts a machine whose identity this provider cannot prove. One
	// that mismatches is never accepted. Default: false.
	AllowUnproved bool `json:"allowUnproved,omitempty"`
	// Supply is for a provider that switches the machine's supply, such as an outlet
	// of a PDU: what has no supply is off, but what has one is not therefore on. An
	// outlet knows no identity, so that its address must be certain. Default: false.
	Supply bool `json:"supply,omitempty"`
	// ReadOnly ways are asked, and never told to power off. Default: false.
	ReadOnly bool `json:"readOnly,omitempty"`
}

// Addressing says where the machine of a node is: exactly one of Annotation,
// Template and Nodes is set.
type Addressing struct {
	// Annotation is the key of the Node's annotation that holds the address.
	// Default: none.
	Annotation string `json:"annotation,omitempty"`
	// Template is a Go template that gives the address. It sees Name, Labels,
	// Annotations, ProviderID and SystemUUID of the Node; what the Node lacks is
	// an error. Default: none.
	Template string `json:"template,omitempty"`
	// Nodes are the machines by the Node's name; an address alone may stand in place of a mapping. Default: none.
	Nodes map[string]NodeMachine `json:"nodes,omitempty"`
	// System names the machine behind an endpoint that has several, for nodes
	// whose entry names none: a Go template like Template. Default: the one that
	// has the identity.
	System string `json:"system,omitempty"`
	// AllowedHosts are the only hosts that an address may have: networks
	// (10.0.0.0/24), names, or names below a domain (*.bmc.example.com). A
	// kubelet may write its own Node's labels and annotations; this list keeps it
	// from sending the credentials elsewhere. Default: every host.
	AllowedHosts []string `json:"allowedHosts,omitempty"`
}

// NodeMachine is the machine of one node.
type NodeMachine struct {
	// Address is the endpoint, as the driver's page says. Required.
	Address string `json:"address"`
	// System names the machine behind an endpoint that has several. Default: the
	// group's machine.system.
	System string `json:"system,omitempty"`
	// Fingerprint pins the endpoint's certificate; it comes before the
	// provider's tls. Default: none.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Serial is the serial number that the machine must have. Default: not
	// compared.
	Serial string `json:"serial,omitempty"`
	// UUID is the system UUID that the machine must have, in any byte order.
	// Default: the one in the Node's status.
	UUID string `json:"uuid,omitempty"`
	// InstanceID is the cloud's or hypervisor's identifier that the machine must
	// have. Default: not compared.
	InstanceID string `json:"instanceID,omitempty"`
}

// Proof is what proves a machine off.
type Proof struct {
	// Readings is how many consecutive Off readings prove Off. Default: 3.
	Readings int `json:"readings"`
	// Hold is how long these readings must span: longer than a power cycle reads as
	// Off. Where a driver needs longer, as its page says, that counts. Default: 30s.
	Hold metav1.Duration `json:"hold"`
	// HoldAfterPowerOff takes the place of Hold after a power-off of our own.
	// Default: 10s.
	HoldAfterPowerOff metav1.Duration `json:"holdAfterPowerOff"`
	// HoldDomain is the long proof window. It replaces Hold, if it is longer, when the BMC has failed to respond properly or
	// has restarted since it last reported On, because it may then report Off for a while. It also applies when no healthy
	// machine is available to verify the management path, as when a whole failure domain is unresponsive. Default: 2m.
	HoldDomain metav1.Duration `json:"holdDomain"`
	// Freshness is how old the newest Off reading may be when it is used.
	// Default: 10s.
	Freshness metav1.Duration `json:"freshness"`
	// Interval is the time between two readings of one machine. It must be less
	// than freshness, or a proof is stale before it is complete. Default: 5s.
	Interval metav1.Duration `json:"interval"`
	// Timeout is the deadline of one reading. It must not be longer than
	// freshness, or a slow answer never counts. Default: 8s.
	Timeout metav1.Duration `json:"timeout"`
	// SuspectAfter is the least time that a node's Lease goes without a renewal before its
	// machine is read. It is never less than one and a half of its kubelet's renewals: 15s,
	// unless nodeLeaseDurationSeconds is set there. Default: 0s.
	SuspectAfter metav1.Duration `json:"suspectAfter"`
	// Watch is how often the power of a healthy node's machine is read, so that the proof
	// begins when the machine goes off and not when its node is silent; 0s for never. A provider
	// that refuses the credentials, or asks to be left alone, is read less often. Default: 0s.
	Watch metav1.Duration `json:"watch"`
	// DistrustFor is how long nothing is done about a node after a provider was wrong
	// about its machine; 0s until somebody says nodefence trust. Default: 0s.
	DistrustFor metav1.Duration `json:"distrustFor"`
}

// Identity is what proves that a machine is the Node's.
type Identity struct {
	// AllowUnproved accepts a machine whose identity cannot be proved. One that
	// mismatches is never accepted. Default: false.
	AllowUnproved bool `json:"allowUnproved"`
}

// Alerts say when people are told.
type Alerts struct {
	// HoldAfter is how long nothing may be possible before the case is held and
	// people are told. Default: 15s.
	HoldAfter metav1.Duration `json:"holdAfter"`
	// Every is how often a held case is announced again. Default: 5m.
	Every metav1.Duration `json:"every"`
	// BeforeDetach is how long before Kubernetes detaches a volume by itself people
	// are told, while the machine is not proved off; 0s for never, as for a controller
	// manager that runs with --disable-force-detach-on-timeout. Default: 2m.
	BeforeDetach metav1.Duration `json:"beforeDetach"`
}

// Survey says how the machines of healthy nodes are watched, so that one that
// could not be fenced is known before it has to be.
type Survey struct {
	// Every is how often each of them is read; 0s for never. Default: 15m.
	Every metav1.Duration `json:"every"`
	// WarnExpiry is how long before a provider's certificate expires people are
	// told; 0s for never. Default: 336h.
	WarnExpiry metav1.Duration `json:"warnExpiry"`
}

// PowerOff says when and how a machine is powered off.
type PowerOff struct {
	// After is how long the node must have been not Ready, at the least, before its machine
	// is powered off: time to restart by itself. Default: 1m.
	After metav1.Duration `json:"after"`
	// StartWithin is how long a machine may need from a reset until its kubelet speaks. One that
	// is on is not powered off sooner after its node fell silent, unless its BMC is known to tell
	// of restarts, and tells of none; and not within twice that time when it does tell of one.
	// Default: 5m.
	StartWithin metav1.Duration `json:"startWithin"`
	// DumpWait is how much longer it waits, at most, while the machine says that it
	// writes a crash dump. Default: 10m.
	DumpWait metav1.Duration `json:"dumpWait"`
	// Timeout is the deadline of one command. Default: 15s.
	Timeout metav1.Duration `json:"timeout"`
	// RetryAfter is how long a power-off may take to show before it is tried
	// again. Default: 30s.
	RetryAfter metav1.Duration `json:"retryAfter"`
	// Attempts is how often it is tried before the case is held. Default: 3.
	Attempts int `json:"attempts"`
	// Recover is what becomes of a machine that nodefence has powered off, once its
	// workloads have left. LeaveOff: it stays off until somebody starts it. PowerOn:
	// nodefence starts it, with the same timeout, retryAfter and attempts. A machine
	// that somebody else has switched off, or that has lost its power, stays off.
	// Default: LeaveOff.
	Recover fencing.Recover `json:"recover"`
}

// Taint says which taint is set on the Node of a machine that is proved off.
type Taint struct {
	// Effect is what the taint does to pods. NoExecute: all that do not tolerate it
	// are deleted, and run elsewhere at once. NoSchedule: the taint deletes none;
	// nodefence waits until Kubernetes or a person deletes pods of the silent node,
	// and then sees to it that they go and their volumes are detached.
	// Default: NoExecute.
	Effect fencing.TaintEffect `json:"effect"`
	// Fast does at once, with the same proof, what Kubernetes does after a while with a
	// silent node: it is called not Ready when its machine is proved off, and pods that
	// are being deleted there are deleted without a grace period. It needs the
	// permissions of config/rbac/fast. Default: false.
	Fast bool `json:"fast"`
}

// Untaint says when the taint goes.
type Untaint struct {
	// StableFor is how long the node must have been Ready before the taint goes.
	// It must not be longer than maxWait. Default: 30s.
	StableFor metav1.Duration `json:"stableFor"`
	// MaxWait is how long the taint may stay on a Ready node that something has
	// not left; then it goes with an alert. Default: 5m.
	MaxWait metav1.Duration `json:"maxWait"`
	// DeleteNodeAfter is how long a machine must have been off, with nothing left on
	// its tainted node, before the Node object is deleted; 0s for never. It needs the
	// permissions of config/rbac/retire. Default: 0s.
	DeleteNodeAfter metav1.Duration `json:"deleteNodeAfter"`
}

// LeaveAlone says which nodes are left to others.
type LeaveAlone struct {
	// Cordoned leaves the nodes alone that somebody has cordoned (kubectl cordon,
	// kubectl drain): they are neither powered off nor tainted. Default: false.
	Cordoned bool `json:"cordoned"`
	// IgnoreClaims names the other controllers whose claim on a node does not
	// count. A node that any of docs/claims.md claims is left to it, unless it is
	// named here. Default: none.
	IgnoreClaims []string `json:"ignoreClaims,omitempty"`
}

// Records bounds how many closed cases are kept, as a record for people, and how many
// answered requests beside them. The oldest go first; an open case is never deleted, nor a
// request that it leans on, nor a pause.
type Records struct {
	// Keep is how many of each are kept at most, 0 to 10000. Default: 500.
	Keep int `json:"keep"`
	// KeepFor is how long each is kept at most. At least 1h. Default: 2160h.
	KeepFor metav1.Duration `json:"keepFor"`
	// Summaries is how many of the older ones stay, 0 to 10000, cut to what happened,
	// when, and who asked for it: about 1 KiB each. Default: 2000.
	Summaries int `json:"summaries"`
}

// Budget bounds how many machines are powered off at once in the whole cluster. The taint
// on a machine that is proved off takes nothing from it, and needs no place.
type Budget struct {
	// MaxConcurrent is how many machines may be powered off at once: each counts until its
	// workloads have left. Default: 1.
	MaxConcurrent int `json:"maxConcurrent"`
	// MaxUnhealthy is how many nodes may be unresponsive before nodefence stops powering machines off: a number, or a
	// percentage of all nodes. Machines that nodefence has powered off count until their nodes are back or deleted. Those
	// that lost power by themselves do not count. Default: 40%.
	MaxUnhealthy Amount `json:"maxUnhealthy"`
	// Cooldown is how long no machine is powered off after too many were silent: in the gaps
	// of a network that comes and goes the nodes look well. Default: 5m.
	Cooldown metav1.Duration `json:"cooldown"`
	// PerDomain bounds the same within each failure domain.
	PerDomain DomainBudget `json:"perDomain"`
}

// DomainBudget bounds how many machines are powered off at once within each failure domain: the nodes
// that have the same value of a label, and so may share a switch, a feed or a
// building. Nodes without the label are in no domain: they have the limits of the
// cluster alone.
type DomainBudget struct {
	// Label is the key of the label. Default: topology.kubernetes.io/zone.
	Label string `json:"label"`
	// MaxConcurrent is how many machines may be powered off at once in one domain; 0 for
	// as many as in the whole cluster. Default: 0.
	MaxConcurrent int `json:"maxConcurrent"`
	// MaxUnhealthy is the same limit within one domain: a number, or a percentage of the domain's nodes. One node may
	// always be unresponsive, and all of them only with 100%. Default: 50%.
	MaxUnhealthy Amount `json:"maxUnhealthy"`
}
