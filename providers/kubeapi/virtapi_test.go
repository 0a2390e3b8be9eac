package kubeapi_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/kubevirt"
)

// serveVirtAPI responds to a stop or a start. These routes declare no media type, so the client must accept any
// (pkg/virt-api/api.go in KubeVirt 79d34c176).
func serveVirtAPI(w http.ResponseWriter, r *http.Request) {
	if accept := r.Header.Get("Accept"); accept != "" && !strings.Contains(accept, "*/*") {
		http.Error(w, "406: Not Acceptable", http.StatusNotAcceptable)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

func TestVirtAPIAcceptsCommands(t *testing.T) {
	d := newDriver(t, kubevirt.New, "{}")
	if err := d.PowerOff(t.Context(), startServer(t, true, drivertest.CloseConnections).machine(1)); err != nil {
		t.Error(err)
	}
	if err := d.PowerOn(t.Context(), startServer(t, false, drivertest.CloseConnections).machine(1)); err != nil {
		t.Error(err)
	}
}
