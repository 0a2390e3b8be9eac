package kubeapi_test

import (
	"net/http"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

func TestConformanceOfOldConnections(t *testing.T) {
	for name, op := range operators {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, true, func(http.ResponseWriter, *http.Request, *http.Request) bool { return false })
			drivertest.OldConnection{
				API: s, New: op.factory, Network: func() drivertest.Network { return memnet.New() },
				Settings: providers.Settings{Options: []byte(op.options)}, Machine: s.machine(0), Certificates: s.TLS.Certificates,
			}.Run(t)
		})
	}
}
