package report

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func violated(v *check.Violation) check.Verdict {
	return check.Verdict{Judgement: verdict.Violation, Leading: v.Checker,
		Findings: []check.Finding{{Checker: v.Checker, State: check.Broken, Violation: v}}}
}

// withHistory returns a directory with a history of the given events, which are a millisecond apart.
func withHistory(t *testing.T, events string) string {
	dir, text := t.TempDir(), `{"format":2,"replicas":1,"layer":"sim"}`+"\n"
	for i, line := range strings.Split(strings.TrimSpace(events), "\n") {
		text += fmt.Sprintf(`{"at":%d,"kind":%s}`+"\n", time.Duration(i+1)*time.Millisecond, line)
	}
	if err := os.WriteFile(filepath.Join(dir, HistoryFile), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// callsBefore is CallsBefore without the columns' padding.
func callsBefore(t *testing.T, dir string, v check.Violation) []string {
	lines, err := CallsBefore(dir, &v)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range lines {
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	return lines
}

// Alice's call begins first, runs second and is answered at a retry. Carol never learns that hers ran.
const contended = `
"invoked","class":"update","op":1,"client":1,"session":1,"seq":1,"text":"locks.acquire","data":"alice"
"invoked","class":"update","op":2,"client":2,"session":2,"seq":1,"text":"locks.acquire","data":"bob","caller":"aaaaa-aa"
"executed","node":1,"round":1,"ran":1,"session":2,"seq":1
"executed","node":1,"round":1,"ran":1,"slot":1,"session":1,"seq":1
"returned","outcome":"unknown","op":1,"text":"connection reset"
"returned","outcome":"ok","op":2,"round":1,"text":"replied","data":"granted"
"invoked","class":"update","op":3,"client":1,"session":1,"seq":1,"text":"locks.acquire","data":"alice"
"executed","node":1,"round":2,"ran":1,"session":1,"seq":1
"returned","outcome":"ok","op":3,"round":1,"text":"replied","data":"busy"
"invoked","class":"query","op":4,"client":2,"text":"locks.holder"
"returned","outcome":"ok","op":4,"round":1,"text":"replied","data":"bob"
"invoked","class":"update","op":5,"client":3,"text":":open-session"
"returned","outcome":"ok","op":5,"round":2,"text":"replied"
"invoked","class":"update","op":6,"client":3,"session":3,"seq":1,"text":"locks.acquire","data":"carol"
"executed","node":1,"round":3,"ran":3,"session":3,"seq":1
"invoked","class":"update","op":7,"client":4,"text":"locks.renew","data":"x","size":5000,"hash":"0000000000000001"
"returned","outcome":"refused","op":7,"text":"no leader"
"invoked","class":"update","op":8,"client":4,"text":"locks.release"
"returned","outcome":"unknown","op":8,"text":"timeout"
"logged","client":2,"text":"holds \u001b[2J"
"invoked","class":"update","op":9,"client":2,"text":"locks.renew"
"returned","outcome":"ok","op":9,"round":4,"text":"trapped: unreachable"`

func TestCallsBeforeAViolationAreInTheOrderOfTheLog(t *testing.T) {
	const (
		bob     = `0.002s round 1 client 2 acquire("bob") as aaaaa-aa → granted`
		alice   = `0.001s round 1 client 1 acquire("alice") → busy`
		holder  = `0.010s round 1 client 2 holder() → bob`
		refused = `0.016s client 4 renew(<5000 bytes>) → <refused: no leader>`
		lost    = `0.018s client 4 release() → <no answer>`
		logged  = `0.020s client 2 logs "holds \x1b[2J"`
		carol   = `0.014s round 3 client 3 acquire("carol") → <ran, but got no answer>`
		trap    = `0.021s round 4 client 2 renew() → <trapped: unreachable>`
	)
	dir := withHistory(t, contended)
	for name, c := range map[string]struct {
		v    check.Violation
		want []string
	}{
		"a property has the updates that may have run by its round": {
			check.Violation{Checker: check.Properties, At: time.Hour, Round: 3}, []string{bob, alice, lost, carol}},
		"a model's list ends at the wrong reply": {
			check.Violation{Checker: check.Replies, At: time.Hour, Round: 1, Calls: []uint64{3}}, []string{bob, alice}},
		"a test has all that its clients saw": {check.Violation{Checker: check.Test, At: time.Hour},
			[]string{bob, alice, holder, refused, lost, logged, carol, trap}},
		"and nothing that began after its failure": {
			check.Violation{Checker: check.Test, At: 10 * time.Millisecond}, []string{bob, alice, holder}},
		"a violation by the replicas has none": {check.Violation{Checker: "root-agreement", At: time.Hour}, nil},
	} {
		if got := callsBefore(t, dir, c.v); !slices.Equal(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func answeredPut(op, round int) string {
	return fmt.Sprintf(`"invoked","class":"update","op":%d,"text":"kv.put","data":"%[1]d"
"returned","outcome":"ok","op":%[1]d,"round":%d,"text":"replied"
`, op, round)
}

// A model may report a wrong reply long after its round.
func TestCallsAreFoundFarBeforeTheEndOfAHistory(t *testing.T) {
	var events strings.Builder
	for op := 1; op <= 4*settlingCalls; op++ {
		events.WriteString(answeredPut(op, op))
	}
	const round = 2*candidateCalls + 3
	got := callsBefore(t, withHistory(t, events.String()), check.Violation{Checker: check.Replies, At: time.Hour, Round: round})
	for i := range listedCalls {
		if want := fmt.Sprintf(`put("%d")`, round-listedCalls+1+i); len(got) != listedCalls || !strings.Contains(got[i], want) {
			t.Fatalf("line %d lacks %s:\n%s", i, want, strings.Join(got, "\n"))
		}
	}
}

func TestCallsThatARestoreHasUndoneAreLeftOut(t *testing.T) {
	dir := withHistory(t, answeredPut(1, 1)+answeredPut(2, 2)+`"rolled-back","round":1,"index":1`+"\n"+answeredPut(3, 2))
	got := strings.Join(callsBefore(t, dir, check.Violation{Checker: check.Properties, At: time.Hour, Round: 2}), "\n")
	if !strings.Contains(got, `put("1")`) || strings.Contains(got, `put("2")`) || !strings.Contains(got, `put("3")`) {
		t.Errorf("want calls 1 and 3:\n%s", got)
	}
}

func TestPageLeadsWithTheMessageAndTheCallsAsText(t *testing.T) {
	d, err := candid.Parse(`type Chain = opt record { next : Chain; 7 : func (vec nat8) -> () query };
		service : { "a.cquire" : (text) -> (record { owner : text }); "\"odd\n" : (Chain, service { m : () -> () }) -> () }`)
	if err != nil {
		t.Fatal(err)
	}
	arg, _ := candid.Encode(`("<script>")`, nil)
	reply, _ := candid.Encode(`(record { owner = "bob" })`, nil)
	dir := withHistory(t, fmt.Sprintf(`"invoked","class":"update","op":1,"text":"my.locks.a.cquire","hex":"%x"
"returned","outcome":"ok","op":1,"round":1,"text":"replied","hex":"%x"`, arg, reply))
	if err := SaveInterfaces(dir, []workload.Module{{Name: "my.locks", Interface: d}, {Name: "raw"}}); err != nil {
		t.Fatal(err)
	}
	v := violated(&check.Violation{Checker: check.Properties, At: time.Second, Round: 1, Sentence: "<b>two</b> owners",
		Where: []string{"round 1"}})
	if err := Complete(dir, planText, v); err != nil {
		t.Fatal(err)
	}
	rest, _ := os.ReadFile(filepath.Join(dir, PageFile))
	for _, want := range []string{"&lt;b&gt;two&lt;/b&gt; owners", "The last calls before it",
		"  a.cquire(&#34;&lt;script&gt;&#34;) → {owner: &#34;bob&#34;}", "The round in the log", "The newest calls"} {
		var found bool
		if _, rest, found = bytes.Cut(rest, []byte(want)); !found {
			t.Fatalf("the page lacks %s, or has it too early", want)
		}
	}
}

func TestCallsOfGoProgramsShowTheirValues(t *testing.T) {
	const forms = `{"apply":{"forms":[{"params":{"kind":"struct","fields":[{"shape":{"kind":"encoded","format":"json",
		"carrier":"bytes","prefix":"AQ==","prefix_name":"kindPut","fields":[{"shape":{"kind":"string"}}]}}]}}]}}`
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, interfacesFolder), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"interfaces/app.did":           "service : { apply : (blob) -> () }",
		"interfaces/app.commands.json": forms,
		"go-names.json":                `{"app":{"methods":{"apply":"Apply"}}}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	encoded, _ := candid.Encode(`(blob "\01\"a\"")`, nil)
	for arg, want := range map[string]string{string(encoded): `Apply(kindPut + "a")`, `[ "YQ==" ]`: `Apply("YQ==")`} {
		if got := readInterfaces(dir).callText("app", "Apply", []byte(arg)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyGoProgramsHaveMaps(t *testing.T) {
	pairs, _ := candid.Encode(`(vec { record { "a"; true } })`, nil)
	dir := withHistory(t, fmt.Sprintf(`"invoked","class":"update","op":1,"text":"app.swap","hex":"%x"
"returned","outcome":"ok","op":1,"round":1,"text":"replied","hex":"%[1]x"`, pairs))

	for terms, want := range map[string]string{
		`{"app":{}}`:   `swap(map["a": true]) → map["a": true]`,
		`{"other":{}}`: `swap([("a", true)]) → [("a", true)]`,
	} {
		if err := os.WriteFile(filepath.Join(dir, goterms.File), []byte(terms), 0o644); err != nil {
			t.Fatal(err)
		}
		got := callsBefore(t, dir, check.Violation{Checker: check.Properties, At: time.Second, Round: 1})
		if len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
