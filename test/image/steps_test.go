package image

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/client/llb/sourceresolver"
	"github.com/moby/buildkit/frontend/dockerfile/dockerfile2llb"
	"github.com/moby/buildkit/frontend/dockerui"
	"github.com/moby/buildkit/frontend/subrequests/lint"
	"github.com/moby/buildkit/solver/pb"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

const root = "../.."

var (
	amd64 = ocispecs.Platform{OS: "linux", Architecture: "amd64"}
	arm64 = ocispecs.Platform{OS: "linux", Architecture: "arm64"}
)

func dockerfile(t *testing.T) []byte {
	t.Helper()
	body, err := os.ReadFile(root + "/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// registry is a fake registry in which every image exists and has a standard PATH.
type registry struct{}

func (registry) ResolveImageConfig(_ context.Context, ref string, opt sourceresolver.Opt) (string, digest.Digest, []byte, error) {
	image := ocispecs.Image{Platform: *opt.ImageOpt.Platform}
	image.Config.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	image.RootFS.DiffIDs = []digest.Digest{digest.FromString("a layer")} // An image without layers counts as scratch.
	config, err := json.Marshal(image)
	return ref, "", config, err
}

// options returns the options of a builder on amd64.
func options(target string, platform ocispecs.Platform, args map[string]string) dockerfile2llb.ConvertOpt {
	return dockerfile2llb.ConvertOpt{
		Config:         dockerui.Config{Target: target, BuildArgs: args, BuildPlatforms: []ocispecs.Platform{amd64}},
		TargetPlatform: &platform,
		MetaResolver:   registry{},
	}
}

func lintResults(t *testing.T, dt []byte) *lint.LintResults {
	t.Helper()
	opt := options("", amd64, nil)
	opt.SourceMap = llb.NewSourceMap(nil, "Dockerfile", "Dockerfile", dt)
	opt.SourceMap.Definition = &llb.Definition{}
	results, err := dockerfile2llb.DockerfileLint(t.Context(), dt, opt)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

// convert returns a target's build steps in dependency order, and its image configuration.
func convert(t *testing.T, target string, platform ocispecs.Platform, args map[string]string) ([]*pb.Op, ocispecs.ImageConfig) {
	t.Helper()
	dt := dockerfile(t)
	result, err := dockerfile2llb.Dockerfile2LLB(t.Context(), dt, options(target, platform, args))
	if err != nil {
		t.Fatalf("target %q: %v", target, err)
	}
	definition, err := result.State.Marshal(t.Context(), llb.Platform(platform))
	if err != nil {
		t.Fatal(err)
	}
	var steps []*pb.Op
	for _, body := range definition.Def {
		op := &pb.Op{}
		if err := op.Unmarshal(body); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, op)
	}
	return steps, result.Image.Config.ImageConfig
}

// bases returns the base images of the steps.
func bases(steps []*pb.Op) []string {
	var out []string
	for _, s := range steps {
		if name, ok := strings.CutPrefix(s.GetSource().GetIdentifier(), "docker-image://"); ok {
			out = append(out, name)
		}
	}
	return out
}
