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
		return goList(t, "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", name)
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

// In a user's module, go mod tidy resolves the imports of our packages' tests too. It fails on raft-boltdb beside
// hashicorp/go-metrics 0.7.0.
func TestTestsOfDependenciesNeedNoRaftBoltdb(t *testing.T) {
	const format = "{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}"
	own := goList(t, "-deps", "-f", format, ".")
	for _, name := range goList(t, append([]string{"-deps", "-test"}, own...)...) {
		if strings.Contains(name, "raft-boltdb") {
			t.Errorf("a test of a package that fsmtest imports needs %s", name)
		}
	}
}

// goList runs go list, and returns the words of its output.
func goList(t *testing.T, args ...string) []string {
	t.Helper()
	command := exec.Command("go", append([]string{"list"}, args...)...)
	command.Env = append(os.Environ(), "CGO_ENABLED=0", "GOPROXY=off", "GOFLAGS=-mod=readonly")
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return strings.Fields(string(out))
}
