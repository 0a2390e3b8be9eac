package daemon

import (
	"os"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

func TestClusterAPIFlagsAreRefused(t *testing.T) {
	for f, want := range map[clusterAPIFlags]string{
		{"", "file"}:                          "needs --cluster-api",
		{"shop", ""}:                          "is not NAMESPACE/NAME",
		{"/shop", ""}:                         "is not NAMESPACE/NAME",
		{"fleet/shop,a=b", ""}:                "is not NAMESPACE/NAME",
		{"fleet/shop", t.TempDir() + "/none"}: "no such file",
		{"fleet/shop", os.DevNull}:            "--management-kubeconfig " + os.DevNull,
	} {
		if _, err := f.management(&rest.Config{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", f, err, want)
		}
	}
}
