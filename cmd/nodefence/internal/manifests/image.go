package manifests

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

// imageReference loosely matches [HOST/]NAME[:TAG][@DIGEST]. A name is in lower case, so the
// placeholder IMAGE does not match.
var imageReference = regexp.MustCompile(`^([\w.:-]+/)?[a-z0-9][a-z0-9._/-]*(:\w[\w.-]*)?(@\w+:[0-9a-f]+)?$`)

// pushedImage is the image that the release workflow pushes together with this binary. Only that workflow has the linker set it.
var pushedImage string

// Image returns the default image for a version. Development builds share the tag dev.
func Image(version string) string {
	const repository = "ghcr.io/nodefence/nodefence"
	if !strings.HasPrefix(version, "v") {
		version = "dev"
	}
	return repository + ":" + version
}

// CheckImage validates the command's --image flag. It warns if the flag is not set and the default
// image is not published.
func CheckImage(cmd *cobra.Command) error {
	flag := cmd.Flag("image")
	switch image := flag.Value.String(); {
	case flag.Changed && !imageReference.MatchString(image):
		return fmt.Errorf("--image: %q is not an image; pass the one that you built, such as registry.example.com/nodefence:mine", image)
	case !flag.Changed && image != pushedImage:
		cli.PrintWrapped(cmd.ErrOrStderr(), "warning: the default image %s is not published, so pods cannot pull it; "+
			"to install or update, build an image with make image and pass it with --image", image)
	}
	return nil
}
