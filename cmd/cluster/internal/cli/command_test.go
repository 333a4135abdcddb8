package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestErrorsDoNotPrintWholeFiles(t *testing.T) {
	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(*cobra.Command, []string) error {
		return fmt.Errorf("big.did: %q is no type\nsee the help", strings.Repeat("é", 1<<20))
	}}
	var out strings.Builder
	Execute(t.Context(), root, Streams{Out: &out, Err: &out}, []string{})
	got := out.String()
	if len(got) > maxErrorLine || !strings.HasPrefix(got, `error: big.did: "é`) ||
		!strings.HasSuffix(got, "é\" is no type\nsee the help\n") {
		t.Errorf("got %d bytes: %.2000s", len(got), got)
	}
}
