package fsmtest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestNeedsOnlyRaft: the package links no third-party package beyond those of hashicorp/raft.
func TestNeedsOnlyRaft(t *testing.T) {
	list := func(name string) []string {
		command := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", name)
		command.Env = append(os.Environ(), "CGO_ENABLED=0", "GOPROXY=off", "GOFLAGS=-mod=readonly")
		out, err := command.Output()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		return strings.Fields(string(out))
	}
	const own = "github.com/lockstep-raft/lockstep/"
	allowed := map[string]bool{}
	for _, name := range list("github.com/hashicorp/raft") {
		allowed[name] = true
	}
	for _, name := range list(".") {
		if !allowed[name] && !strings.HasPrefix(name, own) {
			t.Errorf("fsmtest needs %s, and hashicorp/raft does not", name)
		}
	}
}
