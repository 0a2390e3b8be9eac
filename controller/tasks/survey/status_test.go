package survey

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/providers"
)

// TestSystemIsSeparatedFromTheAddress also checks that a record without the separator keeps its distrust.
func TestSystemIsSeparatedFromTheAddress(t *testing.T) {
	cfg, err := config.Parse([]byte(`
apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: host, driver: vm, credentials: {secret: {name: host}}}]
groups: [{name: all, selector: {}, provider: host, machine: {nodes: {a: {address: 127.0.0.1, system: "100"}}}}]
`), providers.Registry{"vm": func(providers.Settings) (providers.Driver, error) { return struct{ providers.Driver }{}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	before := v1alpha1.FencingMachineStatus{Providers: []v1alpha1.MachineProvider{
		{Provider: "host", Address: "127.0.0.1100", Path: "vm 127.0.0.1100", WrongSince: new(metav1.Now())},
	}}
	got := machineStatus(n, fleet.Configured{Store: config.NewStore(cfg)}.Assign(n), findings{}, before, time.Now()).Providers[0]
	if got.Address != "127.0.0.1 100" || got.Path != before.Providers[0].Path || got.WrongSince == nil {
		t.Errorf("got %+v, want only a space added to the address", got)
	}
}
