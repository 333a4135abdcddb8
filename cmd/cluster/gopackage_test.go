package main

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// TestGoPackages runs the scripts in testdata/gopackage, which need the go command and its caches.
func TestGoPackages(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	goEnv := goEnvironment(t)
	params := scriptParams(t, "gopackage")
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Vars = append(env.Vars, goEnv...)
		examples, err := filepath.Abs(filepath.Join("..", "..", "examples"))
		if err != nil {
			return err
		}
		env.Setenv("EXAMPLES", examples)
		env.Vars = append(env.Vars, goReplicaSettings()...)
		return setup(env)
	}
	hasSandbox := sandboxAvailable(t)
	params.Condition = func(name string) (bool, error) {
		if name == "sandbox" {
			return hasSandbox, nil
		}
		return traceable(name)
	}

	params.Cmds["poll"] = scriptPoll
	params.Cmds["plainwords"] = scriptPlainWords
	params.Cmds["raftfolder"] = scriptRaftFolder(t)
	params.Cmds["verbatim"] = scriptVerbatim
	params.Cmds["terminal"] = scriptTerminal(t)
	testscript.Run(t, params)
}

func sandboxAvailable(t *testing.T) bool {
	_, err := sandbox.Run(t.Context(), sandbox.Command{Path: "/bin/true", Dir: t.TempDir()})
	return facility.Available(t, err, facility.Sandbox)
}

// goEnvironment returns the variables with which a script's go command shares this test's caches.
func goEnvironment(t *testing.T) []string {
	var values map[string]string
	out, err := exec.Command("go", "env", "-json", "GOCACHE", "GOMODCACHE", "GOPROXY", "GOFLAGS").Output()
	if err == nil {
		err = json.Unmarshal(out, &values)
	}
	if err != nil {
		t.Fatal(err)
	}

	var variables []string
	for name, value := range values {
		variables = append(variables, name+"="+value)
	}
	return variables
}

// scriptPoll is "poll PATTERN PROGRAM ARGS…": runs the program again until its output matches.
func scriptPoll(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: poll PATTERN PROGRAM ARGS…")
	}
	pattern := regexp.MustCompile("(?m)" + args[0])
	until(ts, strings.Join(args[1:], " ")+" prints "+args[0], func() bool {
		ts.Check(ts.Exec(args[1], args[2:]...))
		return pattern.MatchString(ts.ReadFile("stdout"))
	})
}

var (
	// foreignWords matches what a user with a Go package must not have to read: the Internet Computer's terms, Candid
	// text, and the names that the scripts' methods have in their modules.
	foreignWords = regexp.MustCompile(`(?i:candid\b|canister|principal|cycles)|-cai\b|user\d calls|DIDL|` +
		`\b(record|variant|vec) \{|add_ids|invariant_\w+|\b(acquire|compare)\(|\.(acquire|compare)\b`)
	// ownFlags matches the parts of an output that keep those: the user's own flags in a command to repeat.
	ownFlags = regexp.MustCompile(`--call \S+( add_ids)?`)
)

// scriptPlainWords is "plainwords [FILE…]": the last command's output and the files must have no foreignWords.
func scriptPlainWords(ts *testscript.TestScript, neg bool, files []string) {
	if neg {
		ts.Fatalf("usage: plainwords [FILE…]")
	}
	for _, name := range append(files, "stdout", "stderr") {
		text := ownFlags.ReplaceAllString(ts.ReadFile(name), "")
		if at := foreignWords.FindStringIndex(text); at != nil {
			ts.Fatalf("%s has %q in: %s", name, text[at[0]:at[1]], text[max(at[0]-80, 0):min(at[1]+80, len(text))])
		}
	}
}
