package impact

import (
	"math"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

func tolerates(key string, seconds *int64) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, TolerationSeconds: seconds})
	}
}

// networkVolume adds a bound volume that every node can access.
func (tc *testCluster) networkVolume(claim string, source corev1.PersistentVolumeSource, modes ...corev1.PersistentVolumeAccessMode) {
	v := diskOf("pv-"+claim, "", claim, corev1.VolumeBound)
	v.Spec.NodeAffinity, v.Spec.AccessModes, v.Spec.PersistentVolumeSource = nil, modes, source
	tc.volumes = append(tc.volumes, v)
}

func csi(driver string) corev1.PersistentVolumeSource {
	return corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: driver}}
}

func workloadNamed(t *testing.T, s *Snapshot, name string, lost ...string) Workload {
	t.Helper()
	loss, err := s.Lose(lost...)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range loss.Workloads {
		if w.Name == name {
			return w
		}
	}
	t.Fatalf("%s is not in %+v", name, loss)
	return Workload{}
}

func TestDowntime(t *testing.T) {
	const rwo, rwx = corev1.ReadWriteOnce, corev1.ReadWriteMany
	const unreachableKey, fence = corev1.TaintNodeUnreachable, corev1.TaintNodeOutOfService
	type modes = []corev1.PersistentVolumeAccessMode
	type changes = []func(*corev1.Pod)
	nfs := corev1.PersistentVolumeSource{NFS: &corev1.NFSVolumeSource{}}
	volume := func(v corev1.VolumeSource) changes {
		return changes{func(p *corev1.Pod) { p.Spec.Volumes = []corev1.Volume{{Name: "v", VolumeSource: v}} }}
	}
	person, fenced := Recovery{Basis: NeedsOperator}, Recovery{Basis: Policy, Seconds: 70}
	after := func(seconds int) Recovery { return Recovery{Basis: Kubernetes, Seconds: seconds} }
	for name, c := range map[string]struct {
		source           corev1.PersistentVolumeSource
		modes            modes
		pod              changes
		unfenced, fenced Recovery
	}{
		"ReadWriteOnce":           {csi("d"), modes{rwo}, nil, person, fenced},
		"ReadWriteOncePod":        {csi("d"), modes{corev1.ReadWriteOncePod}, nil, person, fenced},
		"ReadWriteMany":           {csi("d"), modes{rwx}, nil, after(350), fenced},
		"several modes":           {csi("d"), modes{rwo, corev1.ReadOnlyMany}, nil, after(350), fenced},
		"NFS is not attached":     {nfs, modes{rwo}, nil, after(350), fenced},
		"NFS for one pod":         {nfs, modes{corev1.ReadWriteOncePod}, nil, person, fenced},
		"unknown volume":          {pod: changes{claims("other")}, unfenced: person, fenced: fenced},
		"inline disk":             {pod: volume(corev1.VolumeSource{AzureDisk: &corev1.AzureDiskVolumeSource{}}), unfenced: person, fenced: fenced},
		"ephemeral volume":        {pod: volume(corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}), unfenced: after(350), fenced: fenced},
		"first toleration counts": {pod: changes{tolerates(unreachableKey, ptr.To[int64](600)), tolerates(unreachableKey, ptr.To[int64](5))}, unfenced: after(650), fenced: fenced},
		"negative toleration":     {pod: changes{tolerates(unreachableKey, ptr.To[int64](-1))}, unfenced: after(50), fenced: fenced},
		"huge toleration":         {pod: changes{tolerates(unreachableKey, ptr.To[int64](math.MaxInt64))}, unfenced: after(50 + math.MaxInt32/2), fenced: fenced},
		"another taint":           {pod: changes{tolerates(corev1.TaintNodeNotReady, nil)}, unfenced: after(350), fenced: fenced},
		"every taint for an hour": {pod: changes{tolerates("", ptr.To[int64](3600))}, unfenced: after(3650), fenced: after(3670)},
		"our taint for a while":   {pod: changes{tolerates(unreachableKey, nil), tolerates(fence, ptr.To[int64](600)), tolerates("", nil)}, unfenced: person, fenced: after(670)},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(2)
			if c.modes != nil {
				c.pod = changes{claims("data")}
				w.networkVolume("data", c.source, c.modes...)
			}
			w.run("Deployment", "x", "a", c.pod...)
			if got := downAfterLosing(t, w, "a"); got != c.unfenced {
				t.Errorf("without nodefence: %+v, want %+v", got, c.unfenced)
			}
			s := w.snapshot()
			s.SetRecovery("a", fenced)
			if got := workloadNamed(t, s, "x", "a").Down; got == nil || *got != c.fenced {
				t.Errorf("with nodefence: %+v, want %+v", got, c.fenced)
			}
		})
	}
}

// Zone 2 has the nodes c to g. Kubernetes evicts nothing there if at least three fail, but not all.
func TestEvictionsPauseInADisruptedZone(t *testing.T) {
	for lost, want := range map[string]Basis{"cd": Kubernetes, "acd": Kubernetes, "cde": NeedsOperator, "cdef": NeedsOperator, "cdefg": Kubernetes} {
		w := newTestCluster(7)
		w.run("Deployment", "x", "c")
		if got := workloadNamed(t, w.snapshot(), "x", strings.Split(lost, "")...).Down; got.Basis != want {
			t.Errorf("without %s: %+v, want %s", lost, got, want)
		}
	}
}

func TestOnlyBoundVolumesCount(t *testing.T) {
	for _, phase := range []corev1.PersistentVolumePhase{corev1.VolumeReleased, corev1.VolumeFailed, corev1.VolumeAvailable, corev1.VolumePending} {
		w := newTestCluster(2)
		w.run("StatefulSet", "db", "a", claims("d"))
		w.volumes = append(w.volumes, diskOf("pv-0", "b", "d", phase), diskOf("pv-1", "a", "d", corev1.VolumeBound), diskOf("pv-2", "b", "d", phase))
		if got := outcomeOf(t, w, "db", "a"); got != "Gone LocalDisk" {
			t.Errorf("%s: got %q, want Gone LocalDisk", phase, got)
		}
	}
}

func TestPortOfAnInitContainerIsFree(t *testing.T) {
	w := newTestCluster(2)
	w.run("Deployment", "x", "ab", func(p *corev1.Pod) {
		p.Spec.InitContainers = []corev1.Container{{Ports: []corev1.ContainerPort{{HostPort: 443}}}}
	})
	if got := outcomeOf(t, w, "x", "a"); got != "Moves" {
		t.Errorf("got %q, want Moves", got)
	}
}

func TestAttachLimits(t *testing.T) {
	ebs := corev1.PersistentVolumeSource{AWSElasticBlockStore: &corev1.AWSElasticBlockStoreVolumeSource{}}
	const driver = "ebs.csi.aws.com"
	for name, c := range map[string]struct {
		limit *int32
		build func(*testCluster)
		stuck bool
	}{
		"no limit":       {nil, func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("e")) }, false},
		"a free slot":    {ptr.To[int32](2), func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("e")) }, false},
		"no free slot":   {ptr.To[int32](1), func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("e")) }, true},
		"in-tree volume": {ptr.To[int32](1), func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("old")) }, true},
		"another driver": {ptr.To[int32](1), func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("other")) }, false},
		"same volume":    {ptr.To[int32](1), func(w *testCluster) { w.run("StatefulSet", "y", "b", claims("d")) }, false},
		"counted once":   {ptr.To[int32](2), func(w *testCluster) { w.run("StatefulSet", "y", "bb", claims("e")) }, false},
		"slot is taken":  {ptr.To[int32](1), func(w *testCluster) { w.run("StatefulSet", "first", "a", claims("e")) }, true},
		"ephemeral volume": {ptr.To[int32](1), func(w *testCluster) {
			w.networkVolume("y-0-v", csi(driver))
			w.run("Deployment", "y", "b", func(p *corev1.Pod) {
				p.Spec.Volumes = []corev1.Volume{{Name: "v", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}
			})
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(2)
			w.networkVolume("d", csi(driver))
			w.networkVolume("e", csi(driver))
			w.networkVolume("old", ebs)
			w.networkVolume("other", csi("other"))
			w.run("StatefulSet", "x", "a", claims("d"))
			c.build(w)
			s := w.snapshot()
			s.AddCSINode(&storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "b"}, Spec: storagev1.CSINodeSpec{
				Drivers: []storagev1.CSINodeDriver{{Name: driver, Allocatable: &storagev1.VolumeNodeResources{Count: c.limit}}}}})
			for range 2 { // one simulation must not affect the next
				got := workloadNamed(t, s, "x", "a")
				if (got.Stuck == 1) != c.stuck || (got.Reasons[0].Cause == attachLimit) != c.stuck || got.Unjudged != 0 {
					t.Errorf("got %+v, want stuck: %t", got, c.stuck)
				}
			}
		})
	}
}

func TestUnjudged(t *testing.T) {
	for name, c := range map[string]struct {
		kind string
		pod  func(*corev1.Pod)
		want string
	}{
		"default scheduler": {"Deployment", func(p *corev1.Pod) { p.Spec.SchedulerName = corev1.DefaultSchedulerName }, "Moves"},
		"another scheduler": {"Deployment", func(p *corev1.Pod) { p.Spec.SchedulerName = "stork" }, "Moves UnknownScheduler?"},
		"a gang":            {"Deployment", func(p *corev1.Pod) { p.Spec.SchedulingGroup = &corev1.PodSchedulingGroup{} }, "Moves UnknownScheduler?"},
		"no CSINodes":       {"Deployment", claims("d"), "Moves UnknownAttachLimit?"},
		"a Job":             {"Job", requestsCPU("1"), "Moves UnknownController?"},
		"an operator":       {"Cluster", requestsCPU("1"), "Moves UnknownController?"},
		"a named claim": {"Deployment", func(p *corev1.Pod) {
			p.Spec.ResourceClaims = []corev1.PodResourceClaim{{ResourceClaimName: ptr.To("gpu")}}
		}, "Moves UnknownDevices?"},
		"an extended resource from DRA": {"Deployment", func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"example.com/gpu": resource.MustParse("1")}
			p.Status.ExtendedResourceClaimStatus = &corev1.PodExtendedResourceClaimStatus{RequestMappings: []corev1.ContainerExtendedResourceRequest{{ResourceName: "example.com/gpu"}}}
		}, "Moves UnknownDevices?"},
		"stuck for certain": {"Job", hostPortOf(80), "Fewer HostPort"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(2)
			w.networkVolume("d", csi("d"))
			w.run(c.kind, "x", "ab", c.pod)
			if got := outcomeOf(t, w, "x", "a"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if got := workloadNamed(t, w.snapshot(), "x", "a").Unjudged; got != strings.Count(c.want, "?") {
				t.Errorf("got %d unjudged pods, want one per estimated cause in %q", got, c.want)
			}
		})
	}
}

func TestVirtualMachines(t *testing.T) {
	for _, c := range []struct{ controller, runStrategy, want string }{
		{kindVirtualMachine, "Always", "VirtualMachine Interrupted AllTogether"},
		{kindVirtualMachine, "RerunOnFailure", "VirtualMachine Interrupted AllTogether"},
		{kindVirtualMachine, "Manual", "VirtualMachine Gone RunStrategy"},
		{kindVirtualMachine, "Once", "VirtualMachine Gone RunStrategy"},
		{kindVirtualMachine, "Halted", "VirtualMachine Gone RunStrategy"},
		{kindVirtualMachine, "WaitAsReceiver", "VirtualMachine Interrupted UnknownRunStrategy"},
		{kindVirtualMachine, "", "VirtualMachine Interrupted UnknownRunStrategy"},
		{"", "", "VirtualMachineInstance Gone BareInstance"},
		{"", "Always", "VirtualMachineInstance Gone BareInstance"}, // an unrelated VirtualMachine has its name
		{kindInstanceSet, "", "VirtualMachineInstance Interrupted AllTogether"},
		{"Other", "Always", "VirtualMachineInstance Interrupted UnknownRunStrategy"},
	} {
		w := newTestCluster(3)
		w.run(kindInstance, "vm", "ba") // it is migrating from a to b
		w.run("Pod", "hp-volume", "a", func(p *corev1.Pod) {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "vm-1", Controller: ptr.To(true)}}
			p.Labels["kubevirt.io"] = "hotplug-disk"
		})
		vmi := &metav1.ObjectMeta{Namespace: "default", Name: "vm", Labels: map[string]string{instanceNodeLabel: "a"}}
		if c.controller != "" {
			vmi.OwnerReferences = []metav1.OwnerReference{{Kind: c.controller, Controller: ptr.To(true)}}
		}
		s := w.snapshot()
		s.AddVirtualMachineInstance(vmi, c.runStrategy)
		loss, err := s.Lose("a")
		if err != nil || len(loss.Workloads) != 1 {
			t.Fatalf("%+v: got %+v and error %v, want one workload", c, loss, err)
		}
		vm := loss.Workloads[0]
		if got := vm.Kind + " " + string(vm.Outcome) + " " + string(vm.Reasons[0].Cause); got != c.want || strings.Contains(vm.Reasons[0].Message, "%!") {
			t.Errorf("%+v: got %q from %+v, want %q and a well-formed message", c, got, vm, c.want)
		}
		if target, _ := s.Lose("b"); len(target.Workloads) > 0 {
			t.Errorf("%+v: losing the migration's target affects %+v", c, target.Workloads)
		}
	}
	w := newTestCluster(2)
	w.run(kindInstance, "vm", "a")
	if got := outcomeOf(t, w, "vm", "a"); got != "Interrupted UnknownRunStrategy? AllTogether" {
		t.Errorf("without permission to read instances: got %q, want an unknown run strategy", got)
	}
}
