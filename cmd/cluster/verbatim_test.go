package main

import (
	"errors"
	"html"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// ownText is the text with which clustertest/testdata/kv fails, and ownEnd is its end.
const (
	ownEnd  = "replied with Err"
	ownText = `kv.put kv.invariant_x, canister trapped: there is no canister "kv", ` + ownEnd
)

// scriptVerbatim is "verbatim FILE…": each file must quote ownText, and never in another spelling. Outside those
// quotations, it must not mention a canister, unless it is JSON.
func scriptVerbatim(ts *testscript.TestScript, neg bool, files []string) {
	if neg || len(files) == 0 {
		ts.Fatalf("usage: verbatim FILE…")
	}
	for _, name := range files {
		text := ts.ReadFile(name)
		isJSON := strings.HasPrefix(text, "{")

		// Undo the escapes of HTML, XML and JSON, and the wrapping of lines and comments.
		text = strings.NewReplacer(`\"`, `"`, "\n//", "\n").Replace(html.UnescapeString(text))
		text = strings.Join(strings.Fields(text), " ")
		if !strings.Contains(text, ownText) {
			ts.Fatalf("%s lacks the program's text", name)
		}

		rest := strings.ReplaceAll(text, ownText, "")
		at := strings.Index(rest, ownEnd)
		if at < 0 && !isJSON {
			at = strings.Index(rest, "canister")
		}
		if at >= 0 {
			ts.Fatalf("%s has: %s", name, rest[max(at-120, 0):min(at+80, len(rest))])
		}
	}
}

// scriptTerminal returns "terminal PROGRAM ARGS…": runs the program with a terminal as its standard output. It ignores
// the exit code.
func scriptTerminal(t *testing.T) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		if neg || len(args) == 0 {
			ts.Fatalf("usage: terminal PROGRAM ARGS…")
		}
		user, terminal := openTerminal(t)
		c := exec.Command(args[0], args[1:]...)
		c.Dir = ts.MkAbs(".")
		c.Stdout = terminal
		c.Stderr = ts.Stderr()
		c.Env = append(c.Environ(), "TERM=xterm", "NO_COLOR=1")
		for name := range strings.FieldsSeq("HOME TMPDIR LOCKSTEP_CACHE GOCACHE GOMODCACHE GOPROXY GOFLAGS") {
			c.Env = append(c.Env, name+"="+ts.Getenv(name))
		}

		ts.Check(errors.Join(c.Start(), terminal.Close()))
		_, _ = io.Copy(ts.Stdout(), user) // ends with EIO when the program exits
		_ = c.Wait()
	}
}
