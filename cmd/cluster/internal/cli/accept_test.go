package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAcceptTakesOnlyTheCommandsRisks(t *testing.T) {
	var a Accepted
	c := new(cobra.Command)
	a.Register(c, "a", "b", "c")
	err := c.ParseFlags([]string{"--accept", "a", "--accept=c"})
	if err != nil || !a.Has("a") || a.Has("b") || !a.Has("c") {
		t.Errorf("got %v and %v", &a, err)
	}
	if err := c.ParseFlags([]string{"--accept", "all"}); !strings.Contains(fmt.Sprint(err), "only a, b, c") {
		t.Errorf("an unknown name gives %v", err)
	}
}
