package clustertest

import (
	"flag"
	"strings"
	"testing"
)

func TestCommandHasTheTestsOwnFlags(t *testing.T) {
	before := flag.CommandLine
	t.Cleanup(func() { flag.CommandLine = before })
	flag.CommandLine = flag.NewFlagSet("", flag.ContinueOnError)
	for _, name := range []string{"ledger", "note", "unset", "test.timeout", "clustertest.seed"} {
		flag.String(name, "", "")
	}
	args := []string{"-ledger", "buggy.wasm.gz", "-note=it's $5", "-test.timeout=1s", "-clustertest.seed=1"}
	if err := flag.CommandLine.Parse(args); err != nil {
		t.Fatal(err)
	}
	const want = `Flags$' '-ledger=buggy.wasm.gz' '-note=it'\''s $5'`
	if got := (&tester{t: t}).command(); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want it to end with %s", got, want)
	}
}

func TestAFindingEscapesAProgramsCodes(t *testing.T) {
	f := finding{testCase: &testCase{}, outcome: outcome{Failure: &failure{Text: "paid \u202e01\x1b[2J"}}}
	if got := f.brief(maxLines); !strings.HasPrefix(got, `paid \u202e01\x1b[2J`+"\n") {
		t.Errorf("got %q", got)
	}
}
