package application

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestAReportFindsItsOwnTests(t *testing.T) {
	report, text := t.TempDir(), []byte("calls")
	for folder, name := range map[string]string{"corpus": sequence.TestName(text),
		"corpus-0123abcd": sequence.TestName(text), "corpus-00000000": sequence.GeneratedName(text)} {
		if err := os.Mkdir(filepath.Join(report, folder), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(report, folder, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for rerun, want := range map[string]string{
		"cluster chaos --corpus /moved/corpus":                     "corpus",
		"cluster chaos --corpus '/a b/corpus-0123abcd' --order 1":  "corpus-0123abcd",
		"cluster chaos --corpus /campaign/corpus-ffffffff":         "corpus",
		"cluster chaos --corpus /of-a-search/corpus-00000000":      "",
		"cluster chaos --seed 1 --no-unit-tests --module ./ledger": "",
	} {
		if want != "" {
			want = filepath.Join(report, want)
		}
		if got := TestsIn(report, rerun); got != want {
			t.Errorf("%s: got %q, want %q", rerun, got, want)
		}
	}
}
