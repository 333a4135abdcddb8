package fsm

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// kindsOfText has runes that versions of Unicode classify differently, and those that fold or split like ASCII.
var kindsOfText = []string{
	"größe😀",
	"\U0001fae8", // new in Unicode 15.0
	"\u2ffc",     // 15.1
	"\U0001fae9", // 16.0
	"\U0001faea", // 17.0
	"\u019b\ua7dc",
	"\u0131\u017f\u212a",
	"a\u00a0b\u180ec\u2028d\u200be",
	"\x00\n\\u00e4\"\ufffd\ue000\U0010ffff",
}

// messagesWithText returns messages whose outcomes quote, fold or split a text.
func messagesWithText(t *testing.T, text string) []Message {
	name := fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:8]
	var escaped strings.Builder
	for _, b := range []byte(text) {
		fmt.Fprintf(&escaped, `\%02x`, b)
	}
	module := func(format string) []byte {
		return must(canister.ParseWAT([]byte(strings.ReplaceAll("(module "+format+")", "TEXT", escaped.String()))))
	}
	manage := func(method, arg string) Message {
		arg = strings.NewReplacer("TEXT", escaped.String(), "ID", id(1)).Replace(arg)
		return update(ManagementCanister, method, string(candidArg(t, method, arg)))
	}

	return []Message{
		update("kv", text, ""),
		update(text, "put", ""),
		update(ManagementCanister, text, ""),
		change(KindStop, "x"+text),
		limits("", text+"=1"),
		limits("kv", "Fuel="+text),
		{Kind: KindInstall, Canister: name, Module: module(`(import "ic0" "TEXT" (func))`)},
		{Kind: KindInstall, Canister: name, Module: module(`(func (export "canister_update TEXT") (param i32))`)},
		{Kind: KindInstall, Canister: name, Module: module(`(func (export "TEXT") (export "TEXT"))`)},
		manage("canister_metadata", `(record { ID; name = "TEXT" })`),
		{Kind: KindCharter, Arg: must(encMode.Marshal([]any{text, 1}))},
		{Kind: KindCharter, Arg: must(encMode.Marshal(map[string]int{text: 1}))},
		{Kind: KindCharter, Arg: []byte(text)},
	}
}

// Outcomes are replicated state, so they must not depend on the Go or on the libraries that built the replica. The
// hash is that of release 0.5.0, built with Go 1.26.8.
func TestOutcomesKeepTheirTexts(t *testing.T) {
	const want = "1b72c737eda225b2bcd95791c8f4f5f7bece1c0bd58fd1b83f77da1dc905b01a"
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules5}.Message())
	wantStatus(t, r.one(install(t, "kv")), StatusReplied)

	var outcomes strings.Builder
	for _, text := range kindsOfText {
		for _, m := range messagesWithText(t, text) {
			result := r.one(m)
			fmt.Fprintf(&outcomes, "%s %+q\n", result.Status, result.Text)
		}
	}
	if got := fmt.Sprintf("%x", sha256.Sum256([]byte(outcomes.String()))); got != want {
		t.Errorf("the outcomes have the hash %s, want %s:\n%s", got, want, &outcomes)
	}
}
