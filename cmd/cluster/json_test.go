package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// withoutFacts are the commands that need no --json, each with its reason.
var withoutFacts = map[string]string{
	"cluster node": "it prints nothing but its log",
}

func TestEveryCommandHasJSON(t *testing.T) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		onlyGroups := c.HasSubCommands() && !c.HasAvailableLocalFlags()
		if !c.Hidden && !onlyGroups && withoutFacts[c.CommandPath()] == "" && c.Flag("json") == nil {
			t.Errorf("%s has no --json", c.CommandPath())
		}
		for _, below := range c.Commands() {
			walk(below)
		}
	}
	walk(newRootCommand())
}

// A flag can be taken and then forgotten. With --json, standard output must hold JSON and nothing else.
func TestJSONIsAllThatIsPrinted(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	t.Parallel()
	dir := t.TempDir()
	t.Cleanup(func() { endLeftOver(filepath.Join(dir, "lockstep", ctl.LocalName)) })
	module, err := filepath.Abs("../../testdata/canister/counter/counter.wat")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"certs init k n1", "certs add k n2", "certs renew k", "certs list k", "token add k t --role read", "token revoke k t",
		"version", "init --lang c p", "chaos explain", "chaos explain partition", "drill --list", "drill --quick --count 1 --size 1",
		"down", "up --detach --nodes 1 --data d --faults", "fault", "fault pause nodes=1", "fault heal", "install c", "upgrade c", "call c increment", "query c get", "limits", "limits Sessions=100", "list",
		"status", "member list", "logs", "backup b", "start c", "stop c", "delete c", "down", "verify b", "inspect b", "replay d",
		"restore b --data e --nodes 2", "import d --data f --nodes 1", "diff e/n1 e/n2"} {
		args := append(strings.Fields(line), "--json")
		if args[0] == "install" || args[0] == "upgrade" {
			args = append(args, module)
		}
		var said bytes.Buffer
		c := exec.CommandContext(t.Context(), "cluster", args...)
		c.Dir, c.Stderr = dir, &said
		c.Env = append(c.Environ(), "XDG_RUNTIME_DIR="+dir, "XDG_STATE_HOME="+dir, ctl.NodesVariable+"=")
		out, err := c.Output()
		for values := json.NewDecoder(bytes.NewReader(out)); err == nil; {
			err = values.Decode(new(any))
		}
		if err != io.EOF || len(out) == 0 {
			t.Fatalf("cluster %s --json: %v\n%s%s", line, err, out, &said)
		}
	}
}
