package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

const suicidal = `package main

import (
	"os"
	"syscall"
)

func main() {
	switch os.Args[1] {
	case "kill":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "exit":
		os.Exit(0)
	case "never":
		panic("never")
	}
}
`

func TestKilledProcessesKeepTheirCounters(t *testing.T) {
	longtest.Require(t, "builds a program")
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"go.mod": "module suicidal\n", "main.go": suicidal} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := build("out", ".", []string{"."}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ arg, want string }{{"kill", "3 of 5"}, {"exit", "4 of 5"}} {
		if err := exec.Command("out/program", c.arg).Run(); (err != nil) != (c.arg == "kill") {
			t.Fatalf("%s: %v", c.arg, err)
		}
		var table strings.Builder
		if err := report(&table, "out"); err != nil || !strings.Contains(table.String(), c.want) {
			t.Errorf("after %s: error %v, want %s in\n%s", c.arg, err, c.want, &table)
		}
	}
	profile, err := os.ReadFile("out/profile")
	if err != nil || !strings.Contains(string(profile), ",16.17 1 0\n") {
		t.Errorf("error %v, want the unreached panic in\n%s", err, profile)
	}
}
