package pastcalls

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
)

func TestTheGuideSendsOnlySuccessfulCallsAgain(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip(err)
	}
	guide, err := os.ReadFile("../../docs/backups.md")
	archivetest.Must(t, err)
	filter := regexp.MustCompile(`jq -r '([^']*)'`).FindSubmatch(guide)[1]

	replied, pending := fsm.StatusReplied.String(), fsm.StatusPending.String()
	var listing bytes.Buffer
	for _, c := range []Call{
		{Method: "Plain", Status: replied},
		{Method: "Retried", Status: replied, IsRetry: true},
		{Method: "Failed", Status: replied, Error: "no"},
		{Method: "Late", Status: pending},
		{Method: "Late", Status: replied, Began: 1},
		{Method: "Raw", Status: replied, ArgBytes: []byte("[ 1]")},
	} {
		c.Program, c.Args = "app", []byte(`["it's"]`)
		archivetest.Must(t, json.NewEncoder(&listing).Encode(c))
	}

	jq := exec.CommandContext(t.Context(), "jq", "-r", string(filter))
	jq.Stdin = &listing
	got, err := jq.CombinedOutput()
	const want = `cluster call 'app' 'Plain' '["it'\''s"]'
cluster call 'app' 'Late' '["it'\''s"]'
cluster call 'app' 'Raw' --base64 'WyAxXQ=='
`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}
