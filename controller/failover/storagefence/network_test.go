package storagefence

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestAllAddresses(t *testing.T) {
	const own, bridge, tunnel = "192.0.2.1/32", "10.244.1.1/32", "10.244.1.0/32"
	for name, tt := range map[string]struct {
		monitors                   network
		reported, stated, secondIP string
		want, why                  string
	}{
		"the host network":            {monitors: hostNetwork, reported: own, want: own},
		"dual stack":                  {monitors: hostNetwork, reported: own, secondIP: "2001:db8::1", want: own},
		"two InternalIPs":             {monitors: hostNetwork, reported: own, secondIP: "198.51.100.1", why: "only InternalIP"},
		"a storage network":           {monitors: hostNetwork, reported: "198.51.100.1/32", why: "only InternalIP"},
		"a move to the host network":  {monitors: hostNetwork, reported: bridge + " " + own, why: "has changed"},
		"the pod network":             {monitors: podNetwork, reported: bridge, why: "pod network"},
		"the same, at the InternalIP": {monitors: podNetwork, reported: own, why: "pod network"},
		"an external cluster":         {reported: own, why: "cannot tell"},
		"single":                      {reported: bridge, stated: "single", want: bridge},
		"single, but two reported":    {reported: tunnel + " " + bridge, stated: "single", why: "has changed"},
		"a list":                      {monitors: podNetwork, reported: bridge, stated: "10.244.1.1, 10.244.1.0/32\n2001:DB8::1", want: tunnel + " " + bridge + " 2001:db8::1/128"},
		"an incomplete list":          {monitors: hostNetwork, reported: own, stated: "10.244.1.1", why: "omits " + own},
		"an empty list":               {reported: own, stated: ",", why: "omits"},
		"a range":                     {reported: bridge, stated: "10.244.1.1/24", why: "10.244.1.1/24"},
		"a misspelling":               {monitors: hostNetwork, reported: own, stated: "Single", why: `"Single"`},
		"the unspecified address":     {reported: own, stated: "192.0.2.1,0.0.0.0", why: "0.0.0.0"},
		"too many":                    {reported: own, stated: strings.Repeat("192.0.2.1,", maxAddresses+1), why: "more than"},
	} {
		t.Run(name, func(t *testing.T) {
			var n corev1.Node
			n.Annotations = map[string]string{addressesAnnotation: tt.stated}
			n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "192.0.2.1"}, {Type: corev1.NodeInternalIP, Address: tt.secondIP}}
			cidrs, why := allAddresses(&n, tt.monitors, strings.Fields(tt.reported))
			if got := strings.Join(cidrs, " "); got != tt.want || !strings.Contains(why, tt.why) || tt.why == "" && why != "" {
				t.Errorf("got %q and the reason %q, want %q and %q", got, why, tt.want, tt.why)
			}
		})
	}
}
