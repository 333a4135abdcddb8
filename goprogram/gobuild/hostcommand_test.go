package gobuild

import (
	"fmt"
	"strings"
	"testing"
)

func TestCommandFlagsLeaveOutThoseOfTheProgram(t *testing.T) {
	for command, want := range map[string]string{
		"go test -count 1 . --overlay=a -args -overlay b": "[{count  2} {overlay a 5}]",
		"go -C d run -tags x -overlay a . -overlay b":     "[{C d 2} {tags x 5} {overlay a 7}]",
		"go test -run -cover -overlay":                    "[{run -cover 3} {overlay  4}]",
		"make -C d test":                                  "[]",
	} {
		if got := fmt.Sprint(commandFlags(strings.Fields(command))); got != want {
			t.Errorf("%s has the flags %s, want %s", command, got, want)
		}
	}
}
