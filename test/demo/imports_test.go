package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// modules are all that the demo may compile. Before you add one, measure `make demo` with empty
// caches: it must show its first failover within five minutes on two cores.
var modules = []string{
	"github.com/beorn7/perks", "github.com/bougou/go-ipmi", "github.com/cespare/xxhash/v2", "github.com/davecgh/go-spew",
	"github.com/emicklei/go-restful/v3", "github.com/fatih/color", "github.com/fsnotify/fsnotify", "github.com/fxamacker/cbor/v2",
	"github.com/go-logr/logr", "github.com/go-logr/stdr", "github.com/go-openapi/jsonpointer", "github.com/go-openapi/jsonreference",
	"github.com/go-openapi/swag", "github.com/go-openapi/swag/cmdutils", "github.com/go-openapi/swag/conv",
	"github.com/go-openapi/swag/fileutils", "github.com/go-openapi/swag/jsonutils", "github.com/go-openapi/swag/loading",
	"github.com/go-openapi/swag/mangling", "github.com/go-openapi/swag/netutils", "github.com/go-openapi/swag/pools",
	"github.com/go-openapi/swag/stringutils", "github.com/go-openapi/swag/typeutils", "github.com/go-openapi/swag/yamlutils",
	"github.com/google/gnostic-models", "github.com/google/uuid", "github.com/hashicorp/go-cleanhttp",
	"github.com/hashicorp/go-retryablehttp", "github.com/jedib0t/go-pretty/v6", "github.com/json-iterator/go", "github.com/kr/pretty",
	"github.com/kr/text", "github.com/mattn/go-colorable", "github.com/mattn/go-isatty", "github.com/mattn/go-runewidth",
	"github.com/modern-go/concurrent", "github.com/modern-go/reflect2", "github.com/munnerz/goautoneg",
	"github.com/nodefence/nodefence", "github.com/olekukonko/errors", "github.com/olekukonko/ll", "github.com/olekukonko/tablewriter",
	"github.com/pmezard/go-difflib", "github.com/prometheus/client_golang", "github.com/prometheus/client_model",
	"github.com/prometheus/common", "github.com/prometheus/procfs", "github.com/rivo/uniseg", "github.com/rogpeppe/go-internal",
	"github.com/spf13/pflag", "github.com/stmcginnis/gofish", "github.com/x448/float16", "github.com/xhit/go-str2duration/v2", "go.opentelemetry.io/auto/sdk",
	"go.opentelemetry.io/otel", "go.opentelemetry.io/otel/log", "go.opentelemetry.io/otel/metric", "go.opentelemetry.io/otel/sdk", "go.opentelemetry.io/otel/trace",
	"go.uber.org/multierr", "go.uber.org/zap", "go.yaml.in/yaml/v2", "go.yaml.in/yaml/v3", "golang.org/x/net", "golang.org/x/oauth2",
	"golang.org/x/sync", "golang.org/x/sys", "golang.org/x/term", "golang.org/x/text", "golang.org/x/time",
	"google.golang.org/protobuf", "gopkg.in/evanphx/json-patch.v4", "gopkg.in/inf.v0", "k8s.io/api", "k8s.io/apimachinery",
	"k8s.io/client-go", "k8s.io/component-helpers", "k8s.io/klog/v2", "k8s.io/kube-openapi", "k8s.io/utils", "sigs.k8s.io/json",
	"sigs.k8s.io/randfill", "sigs.k8s.io/structured-merge-diff/v6", "sigs.k8s.io/yaml",
}

// unused are packages of those modules that are large, or that import large ones.
var unused = []string{
	"github.com/nodefence/nodefence/cmd/",
	"github.com/nodefence/nodefence/controller/notify",
	"github.com/nodefence/nodefence/providers/all",
	"github.com/nodefence/nodefence/test/internal/platforms",
	"k8s.io/client-go/kubernetes/fake",
}

// TestImports fails if the demo gains a dependency, because each one delays the first run.
func TestImports(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{$.ImportPath}}{{end}}", ".").Output()
	if err != nil || !strings.Contains(string(out), "/providers/redfish\n") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		module, pkg, _ := strings.Cut(strings.TrimSpace(line), " ")
		within := func(prefix string) bool { return strings.HasPrefix(pkg, prefix) }
		if !slices.Contains(modules, module) || slices.ContainsFunc(unused, within) {
			t.Errorf("the demo imports %s, of module %s, which would slow down its first run", pkg, module)
		}
	}
}
