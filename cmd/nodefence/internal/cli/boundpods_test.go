package cli

import (
	"testing"

	"github.com/spf13/cobra"
)

func TestFlagsWithoutDrain(t *testing.T) {
	cmd := &cobra.Command{}
	new(Access).AddFlags(cmd.Flags())
	cmd.Flags().Bool("drain", false, "")
	cmd.Flags().String("fault", "", "")
	cmd.Flags().String("image", "unchanged", "")
	if err := cmd.ParseFlags([]string{"--drain", "--fault=hang", "--context", "lab", "--as-group", "a", "--as-group", "on call"}); err != nil {
		t.Fatal(err)
	}
	if got, want := FlagsWithoutDrain(cmd), " --as-group a --as-group 'on call' --fault hang"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
