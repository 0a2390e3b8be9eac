package storagefence

import (
	"encoding/json"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

func decode[T any](t *testing.T, text string) (out T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestJudge(t *testing.T) {
	const (
		claimed = `{name: v, persistentVolumeClaim: {claimName: other}}`
		reading = `{name: v, persistentVolumeClaim: {claimName: other, readOnly: true}}`
		osd     = `{name: v, hostPath: {path: /run/udev}}, {name: disk, persistentVolumeClaim: {claimName: other}}`
		local   = `{local: {path: /a}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [HOSTS]}]}]}}}`
	)
	for name, tt := range map[string]struct {
		// volume is the pod's second volume, and pv the spec behind the claim "other".
		volume, pv, attached, cidr string
		readOnlyMount, replica     bool
		unmet                      string
	}{
		"an emptyDir":                    {volume: `{name: v, emptyDir: {}}`},
		"a second volume of the class":   {volume: claimed, pv: `{csi: {driver: rbd, volumeAttributes: {clusterID: one}}}`},
		"a second Ceph cluster":          {volume: claimed, pv: `{csi: {driver: rbd, volumeAttributes: {clusterID: two}}}`, unmet: "no configured class"},
		"a volume without a cluster":     {volume: claimed, pv: `{csi: {driver: rbd}}`, unmet: "no configured class"},
		"another driver":                 {volume: claimed, pv: `{csi: {driver: cephfs, volumeAttributes: {clusterID: one}}}`, unmet: "no configured class"},
		"NFS":                            {volume: claimed, pv: `{nfs: {server: a, path: /}}`, unmet: "no configured class"},
		"a read-only claim":              {volume: reading, pv: `{accessModes: [ReadWriteMany], nfs: {server: a, path: /}}`},
		"a read-only claim of a disk":    {volume: reading, pv: `{accessModes: [ReadWriteOnce], csi: {driver: san}}`, unmet: "no configured class"},
		"the same, for one pod":          {volume: reading, pv: `{accessModes: [ReadWriteOncePod], csi: {driver: san}}`, unmet: "no configured class"},
		"the same, of the class":         {volume: reading, pv: `{accessModes: [ReadWriteOnce], csi: {driver: rbd, volumeAttributes: {clusterID: one}}}`},
		"a finished pod's attached disk": {attached: "kubernetes.io/csi/san^job", unmet: "attached volume"},
		"a read-only mount of a disk":    {volume: claimed, pv: `{iscsi: {iqn: a}}`, readOnlyMount: true, unmet: "no configured class"},
		"a claim without a volume":       {volume: claimed, unmet: "volume is unknown"},
		"an ephemeral volume":            {volume: `{name: v, ephemeral: {}}`, unmet: "db-0-v"},
		"a local volume":                 {volume: claimed, pv: strings.Replace(local, "HOSTS", "n1", 1)},
		"a local volume of two nodes":    {volume: claimed, pv: strings.Replace(local, "HOSTS", "n1, n2", 1), unmet: "no configured class"},
		"a host path":                    {volume: `{name: v, hostPath: {path: /mnt}}`, unmet: "inline volume v"},
		"an OSD's host path":             {volume: osd, pv: strings.Replace(local, "HOSTS", "n1", 1)},
		"a portable OSD's host path":     {volume: osd, pv: strings.Replace(local, "HOSTS", "n1, n2", 1), unmet: "inline volume v"},
		"a host path and local scratch":  {volume: `{name: v, hostPath: {path: /mnt}}, {name: scratch, ephemeral: {}}`, pv: strings.Replace(local, "HOSTS", "n1", 1), unmet: "inline volume v"},
		"a read-only host path":          {volume: `{name: v, hostPath: {path: /mnt}}`, readOnlyMount: true},
		"a replica's host path":          {volume: `{name: v, hostPath: {path: /var/log}}`, replica: true},
		"a replica's NFS share":          {volume: `{name: v, nfs: {server: a, path: /}}`, replica: true, unmet: "inline volume v"},
		"an inline CSI volume":           {volume: `{name: v, csi: {driver: rbd}}`, readOnlyMount: true, unmet: "inline volume v"},
		"a read-only inline CSI volume":  {volume: `{name: v, csi: {driver: secrets, readOnly: true}}`},
		"a kind that we do not know":     {volume: `{name: v}`, unmet: "inline volume v"},
		"the volume of a deleted pod":    {attached: "kubernetes.io/csi/rbd^gone", unmet: "attached volume"},
		"an IPv6 address":                {cidr: "2001:db8::1/128"},
		"a range":                        {cidr: "192.0.2.0/24", unmet: "not a single"},
		"the unspecified address":        {cidr: "0.0.0.0/32", unmet: "not a single"},
		"no address at all":              {cidr: "node-1", unmet: "not a single"},
		"another Node's address":         {cidr: "192.0.2.2/32", unmet: "node n2"},
		"the same, mapped to IPv6":       {cidr: "::ffff:192.0.2.2/128", unmet: "node n2"},
		"an address that n2 once had":    {cidr: "192.0.2.22/32", unmet: "node n2"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirectory()
			d.classes["rbd"] = decode[fenceClass](t, `spec: {provisioner: rbd, parameters: {clusterID: one}}`)
			n2 := decode[corev1.Node](t, `{metadata: {name: n2}, status: {addresses: [{type: InternalIP, address: 192.0.2.2}]}}`)
			d.addNode(&n2, &v1alpha1.MachineStorage{Clients: []v1alpha1.StorageClient{{Class: "rbd", CIDRs: []string{"192.0.2.22/32"}}}})
			n := decode[corev1.Node](t, `{metadata: {name: n1, annotations: {nodefence.io/storage-addresses: single}, labels: {kubernetes.io/hostname: n1}}, status: {volumesAttached: [{name: "kubernetes.io/csi/rbd^data"}]}}`)
			if tt.attached != "" {
				n.Status.VolumesAttached = append(n.Status.VolumesAttached, corev1.AttachedVolume{Name: corev1.UniqueVolumeName(tt.attached)})
			}
			pod := decode[corev1.Pod](t, `{metadata: {namespace: a, name: db-0, annotations: {nodefence.io/storage-fence: "true"}}, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, `+tt.volume+`]}}`)
			pod.Spec.InitContainers = []corev1.Container{{VolumeMounts: []corev1.VolumeMount{{Name: "v", ReadOnly: tt.readOnlyMount}}}}
			volume := func(spec string) *corev1.PersistentVolume {
				return &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv"}, Spec: decode[corev1.PersistentVolumeSpec](t, spec)}
			}
			volumes := map[claim]*corev1.PersistentVolume{{"a", "data"}: volume(`{csi: {driver: rbd, volumeHandle: data, volumeAttributes: {clusterID: one}}}`)}
			if tt.pv != "" {
				volumes[claim{"a", "other"}] = volume(tt.pv)
				volumes[claim{"a", "db-0-scratch"}] = volume(tt.pv)
			}
			job := decode[corev1.Pod](t, `{metadata: {namespace: a, name: job}, spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: job}}]}, status: {phase: Succeeded}}`)
			volumes[claim{"a", "job"}] = volume(`{csi: {driver: san, volumeHandle: job}}`)
			if tt.cidr == "" {
				tt.cidr = "192.0.2.1/32"
			}
			got := d.judge(&n, []string{"rbd"}, []v1alpha1.StorageClient{{Class: "rbd", CIDRs: []string{tt.cidr}}}, []kube.PodFailover{{Pod: &pod, Moves: true, Exclusive: !tt.replica}, {Pod: &job}}, volumes)
			if unmet := strings.Join(got.Unmet, "; "); !strings.Contains(unmet, tt.unmet) || tt.unmet == "" && (unmet != "" || len(got.Targets) != 1 || len(got.covered) != 1) {
				t.Errorf("got %+v, want the unmet condition %q", got, tt.unmet)
			}
		})
	}
}

// The status of a NetworkFence outlives a change of its spec, and one success message contains the other.
func TestDoneOnlyForTheCurrentSpec(t *testing.T) {
	for _, state := range []string{fenced, unfenced, ""} {
		for _, result := range []string{"Succeeded", "Failed", ""} {
			for _, message := range []string{"fencing operation successful", "unfencing operation successful", ""} {
				var f networkFence
				f.Spec.State, f.Status.Result, f.Status.Message = state, result, message
				want := result == "Succeeded" && (state == fenced && strings.HasPrefix(message, "fencing") || state == unfenced && strings.HasPrefix(message, "unfencing"))
				if got := f.facts(); got.Done != want || got.Lifting == (state == fenced) {
					text, _ := json.Marshal(f)
					t.Errorf("%s is read as %+v", text, got)
				}
			}
		}
	}
}

func TestProvisionersAddressIsIgnored(t *testing.T) {
	d := newDirectory()
	d.classes["rbd"] = decode[fenceClass](t, `spec: {provisioner: rbd}`)
	for capability, cidr := range map[string]string{"service.NODE_SERVICE": "192.0.2.1/32", "service.CONTROLLER_SERVICE": "10.244.0.9/32"} {
		p := decode[addonsNode](t, `{spec: {driver: {name: rbd, nodeID: n1}}, status: {state: Connected, capabilities: [`+capability+`],
 networkFenceClientStatus: [{networkFenceClassName: rbd, ClientDetails: [{cidrs: [`+cidr+`]}]}]}}`)
		d.addPlugin(&p)
	}
	if got := d.reported[client{"n1", "rbd"}].cidrs; len(got) != 1 || got[0] != "192.0.2.1/32" {
		t.Errorf("the node's addresses are %q", got)
	}
}
