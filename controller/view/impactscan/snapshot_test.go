package impactscan

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// TestReadSnapshotOfVirtualMachines serves objects in the form of kubevirt.io/v1 (KubeVirt d923fdb8).
// Optional lists may be forbidden, but any other error fails the analysis.
func TestReadSnapshotOfVirtualMachines(t *testing.T) {
	object := func(name, controller, spec string) string {
		owner := ""
		if controller != "" {
			owner = fmt.Sprintf(`{"apiVersion":"kubevirt.io/v1","kind":%q,"name":%q,"controller":true}`, controller, name)
		}
		return fmt.Sprintf(`{"metadata":{"namespace":"ns","name":%q,"ownerReferences":[%s]},"spec":{%s}}`, name, owner, spec)
	}
	launcher := func(name string) string { return object(name, "VirtualMachineInstance", `"nodeName":"a"`) }
	const node = `{"metadata":{"name":%q},"status":{"allocatable":{"pods":"9"}}}`
	pages := map[string][]string{
		"nodes":                   {fmt.Sprintf(node+","+node, "a", "b")},
		"pods":                    {launcher("bare") + "," + launcher("manual") + "," + launcher("running")},
		"virtualmachines":         {object("manual", "", `"runStrategy":"Manual"`), object("running", "", `"running":true`)},
		"virtualmachineinstances": {object("bare", "", ""), object("manual", "VirtualMachine", ""), object("running", "VirtualMachine", "")},
	}
	for _, c := range []struct {
		failing string
		status  int
		want    string
	}{
		{want: "bare=BareInstance manual=RunStrategy running=AllTogether"},
		{"csinodes", http.StatusForbidden, "bare=BareInstance manual=RunStrategy running=AllTogether"},
		{"virtualmachines", http.StatusForbidden, "bare=BareInstance manual=UnknownRunStrategy running=UnknownRunStrategy"},
		{"virtualmachineinstances", http.StatusNotFound, "bare=UnknownRunStrategy manual=UnknownRunStrategy running=UnknownRunStrategy"},
		{"virtualmachines", http.StatusInternalServerError, ""},
		{"csinodes", http.StatusInternalServerError, ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			resource := path.Base(r.URL.Path)
			if resource == c.failing {
				w.WriteHeader(c.status)
				return
			}
			token, items, next := r.URL.Query().Get("continue"), "", ""
			if all := pages[resource]; len(all) > 0 {
				items = all[len(token)]
				if len(token)+1 < len(all) {
					next = token + "x"
				}
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"metadata":{"continue":%q},"items":[%s]}`, next, items)
		}))
		t.Cleanup(server.Close)
		s, err := ReadSnapshot(t.Context(), kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1}))
		if c.want == "" {
			if err == nil || !strings.Contains(err.Error(), c.failing) {
				t.Errorf("%+v: got error %v, want one that names the failing resource", c, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%+v: ReadSnapshot: %v", c, err)
		}
		loss, err := s.Lose("a")
		var got []string
		for _, w := range loss.Workloads {
			got = append(got, w.Name+"="+string(w.Reasons[0].Cause))
		}
		slices.Sort(got)
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q and error %v, want %q", c, got, err, c.want)
		}
	}
}
