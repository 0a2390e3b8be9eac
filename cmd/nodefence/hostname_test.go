package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/providers"
)

// By default, an iDRAC rejects any host name that is not configured on it. Other errors must not blame the name.
func TestAdviceForARejectedHostName(t *testing.T) {
	for _, k := range []struct {
		host    string
		status  int
		body    string
		advised bool
	}{
		{"localhost", http.StatusBadRequest, "<html>", true},
		{"localhost", http.StatusBadRequest, `{"error": {"code": "Base.1.8.QueryNotSupported"}}`, true},
		{"localhost", http.StatusBadRequest, `{"error": {"code": "Base.1.8.GeneralError"}}`, false},
		{"127.0.0.1", http.StatusBadRequest, `{"error": {"code": "Base.1.8.QueryNotSupported"}}`, false},
		{"localhost", http.StatusInternalServerError, "<html>", false},
		{"127.0.0.1", http.StatusBadRequest, "<html>", false},
	} {
		r := newRoom(t)
		r.node("one")
		bmc := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, k.body, k.status) }))
		t.Cleanup(bmc.Close)
		address := strings.Replace(bmc.Listener.Addr().String(), "127.0.0.1", k.host, 1)
		_, errs, _ := r.init("--inventory", clitest.File(t, "racks.csv", "name,bmc\none,"+address+"\n"), "--account", r.account("bmc"))
		if strings.Contains(errs, "--unverified") {
			t.Errorf("%v: init suggests --unverified for a BMC that responds:\n%s", k, errs)
		}
		outputs := map[string]string{"init": strings.Join(strings.Fields(errs), " ")}
		for _, driver := range []string{"redfish", "redfish, options: {basicAuth: true, system: /redfish/v1/Systems/1}", "bmc, options: {drivers: [dell, gofish]}"} {
			outputs["check with "+driver] = r.checkOutput(fmt.Sprintf(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: bmcs, driver: %s, credentials: {secret: {namespace: nodefence, name: pve}}}]
groups: [{name: all, selector: {}, provider: bmcs, machine: {nodes: {one: {address: %q, serial: S123456, fingerprint: %q}}}}]
`, driver, address, providers.FingerprintOf(bmc.Certificate())))
		}
		status := fmt.Sprint("HTTP ", k.status)
		for command, out := range outputs {
			advised := strings.Contains(out, "the BMC may reject this host name")
			if !strings.Contains(out, status) || advised != k.advised {
				t.Errorf("%v: %s: got %q, want %s, with advice about the name: %t", k, command, out, status, k.advised)
			}
		}
	}
}
