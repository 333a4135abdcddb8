package fuzz

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

func TestOnlyDecodedBytesAreASuccess(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	built, err := gobuild.Build(t.Context(), "testdata/decoders",
		gobuild.Options{Cache: testcache.Builds(), NoJSON: true})
	succeeds(t, err)
	m, err := workload.ParseModule("app", built.Wasm)
	succeeds(t, err)

	for _, tc := range []struct {
		name, method, workload string
		want                   verdict.Verdict
		text                   string
	}{
		{name: "skipped", method: "skip", want: verdict.Undecided, text: "no command was decoded"},
		{name: "skipped workload", method: "skip", workload: `(1 : nat64, blob "junk")`,
			want: verdict.Undecided, text: "no command was decoded"},
		{name: "decoded workload", method: "skip", workload: `(1 : nat64, blob "\30\06\13\01a\13\01b")`,
			want: verdict.Held, text: "random bytes"},
		{name: "skipped in JSON", method: "stamp", want: verdict.Undecided, text: "no command was decoded"},
		{name: "null is no command", method: "sealed", want: verdict.Undecided, text: "no kind of command succeeded"},
		{name: "opaque", method: "keep", want: verdict.Held, text: "random bytes"},
		{name: "simple format", method: "parse", want: verdict.Held, text: "random bytes"},
		{name: "checksum", method: "framed", workload: `(blob "\b5\5a\d8\da{\"Op\":\"put\",\"Key\":\"a\"}")`,
			want: verdict.Held, text: "only your own commands succeeded"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			call := workload.Message{Canister: "app", Method: tc.method}
			cfg := testConfig{Steps: 60, Off: sequence.Faults, Calls: []workload.Call{{Message: call, Weight: 1}}}
			if tc.workload != "" {
				call.Arg, err = candid.Encode(tc.workload, nil)
				succeeds(t, err)
				cfg.Messages = []workload.Message{call}
			}
			wantVerdict(t, searched(t, cfg, runner.Canister{Module: m}), tc.want, tc.text)
		})
	}
}
