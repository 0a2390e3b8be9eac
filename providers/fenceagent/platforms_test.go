//go:build integration

package fenceagent_test

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// xenAPI serves the XenAPI for one machine, node-1 (https://xapi-project.github.io/xen-api/wire-protocol.html).
func xenAPI(state *atomic.Value) http.HandlerFunc {
	member := func(name, value string) string {
		return "<member><name>" + name + "</name><value>" + value + "</value></member>"
	}
	return func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			Method string   `xml:"methodName"`
			Texts  []string `xml:"params>param>value>string"`
		}
		if err := xml.NewDecoder(r.Body).Decode(&call); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		const no = "<boolean>0</boolean>"
		value := "OpaqueRef:1"
		switch call.Method {
		case "pool.get_all", "VM.get_by_name_label":
			value = "<array><data><value>OpaqueRef:1</value></data></array>"
			if len(call.Texts) > 1 && call.Texts[1] != "node-1" {
				value = "<array><data/></array>"
			}
		case "VM.get_record":
			value = "<struct>" + member("power_state", state.Load().(string)) + member("is_a_template", no) + member("is_control_domain", no) + "</struct>"
		case "VM.hard_shutdown":
			state.Store("Halted")
		case "VM.start":
			state.Store("Running")
		}
		fmt.Fprintf(w, "<methodResponse><params><param><value><struct>%s%s</struct></value></param></params></methodResponse>", member("Status", "Success"), member("Value", value))
	}
}

// TestXCPng runs the real fence_xenapi with the settings from the documented table of platforms.
func TestXCPng(t *testing.T) {
	var state atomic.Value
	state.Store("Running")
	pool := httptest.NewServer(xenAPI(&state))
	t.Cleanup(pool.Close)
	d := clusterLabs(t, "fence_xenapi", fmt.Sprintf(`, "parameters": {"session_url": %q}`, pool.URL))
	m := providers.Machine{Node: "node-1", Address: "node-1", AllowUnproved: true, Credentials: providers.Credentials{Username: "root", Password: "example-secret"}}
	cycle(t, d, m, func() fencing.PowerState {
		return map[any]fencing.PowerState{"Running": fencing.On, "Halted": fencing.Off}[state.Load()]
	})
	for word, name := range map[string]string{"Suspended": "node-1", "Paused": "node-1", "Halted": "nobody"} {
		state.Store(word)
		m.Address = name
		if read(t, d, m, agentTimeout).SaysOff() {
			t.Errorf("%s reads Off while node-1 is %s, want any other result", name, word)
		}
	}
}
