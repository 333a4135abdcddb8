package link

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
)

var fuzzed = Hello{Cluster: "c", From: "n1", Holding: HoldsRounds, Identity: Identity{1}, Settled: true, Rules: 2, Engine: "e", Members: []string{"n1", "n2"}}

func FuzzReadGreeting(f *testing.F) {
	f.Add(handshakeRequest{purpose: purposeCheckpoint, to: "n2", Hello: fuzzed}.encode())
	f.Add([]byte("LSRP\x03\x01\x02n2\x01c\xffn2"))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := bytes.NewReader(data)
		g, err := readHandshakeRequest(r)
		if err != nil {
			if !errors.Is(err, errHandshake) {
				t.Fatalf("error %v is not errGreeting", err)
			}
			return
		}
		used := data[:len(data)-r.Len()]
		if !bytes.Equal(g.encode(), used) {
			t.Fatalf("%+v was read from %x and encodes as %x", g, used, g.encode())
		}
	})
}

func FuzzReadAnswer(f *testing.F) {
	f.Add(handshakeResponse{"", &fuzzed}.encode())
	f.Add(handshakeResponse{"no", &fuzzed}.encode())
	f.Add(handshakeResponse{"no", nil}.encode())
	f.Add([]byte("LSRP\x02\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		a, err := readHandshakeResponse(bytes.NewReader(data))
		if err != nil {
			if !errors.Is(err, errHandshake) {
				t.Fatalf("error %v is not errGreeting", err)
			}
			return
		}
		if a.refusal == "" && a.hello == nil {
			t.Fatal("a welcome without a name")
		}
		again, err := readHandshakeResponse(bytes.NewReader(a.encode()))
		if err != nil || !reflect.DeepEqual(again, a) {
			t.Fatalf("%+v became %+v, %v", a, again, err)
		}
	})
}

// Two replicas find the same mismatch from either side.
func TestMismatch(t *testing.T) {
	cluster, other := Identity{7}.Of(false), Identity{8}.Of(false)
	given := Identity{9}.Of(true)
	for name, tc := range map[string]struct {
		change func(own, other *Hello)
		want   string
	}{
		"the same": {func(a, b *Hello) {}, ""},
		"another cluster's name": {func(a, b *Hello) { b.Cluster = "dmeo" },
			`node n1 belongs to cluster "demo", node n2 to cluster "dmeo"`},
		"other members": {func(a, b *Hello) { b.Members = []string{"n1", "n2", "n3"} },
			"configured with the members n1, n2, node n2 with n1, n2, n3"},
		"a member nobody knows":   {func(a, b *Hello) { b.From, b.Members = "n9", []string{"n1", "n9"} }, "node n9 with n1, n9"},
		"the first is too old":    {func(a, b *Hello) { a.Rules = 8 }, "node n1 runs a release before 0.11.0"},
		"the second is too old":   {func(a, b *Hello) { b.Rules = 8 }, "node n2 runs a release before 0.11.0"},
		"a newer rule set":        {func(a, b *Hello) { b.Rules++ }, ""},
		"another engine":          {func(a, b *Hello) { b.Engine = "wasmtime-2" }, "node n1 runs wasmtime-1, node n2 runs wasmtime-2"},
		"another identity":        {func(a, b *Hello) { a.settle(cluster); b.settle(other) }, `two clusters of the name "demo", with the identities ` + cluster.String()},
		"one is new":              {func(a, b *Hello) { a.settle(cluster) }, ""},
		"one is to be overruled":  {func(a, b *Hello) { a.settle(cluster); b.Identity, b.Holding = other, HoldsRounds }, ""},
		"rounds from before":      {func(a, b *Hello) { a.settle(cluster); b.Holding = HoldsRounds }, "which began apart"},
		"rounds before the other": {func(a, b *Hello) { a.settle(given); b.Holding = HoldsRounds }, ""},
	} {
		one := Hello{Cluster: "demo", Rules: OldestRules, From: "n1", Engine: "wasmtime-1",
			Members: []string{"n1", "n2"}}
		two := one
		two.From = "n2"
		tc.change(&one, &two)
		got, again := one.mismatch(&two), two.mismatch(&one)
		if got != again || (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q and %q, want %q", name, got, again, tc.want)
		}
	}
}

func (h *Hello) settle(i Identity) { h.Identity, h.Settled, h.Holding = i, true, HoldsRounds }

// A replica that knows its cluster identity ignores candidates and leaders that may belong to another cluster. It still
// connects to them, and reports no mismatch.
func TestReplicaThatIsBehindIsNotHeard(t *testing.T) {
	own := Hello{Cluster: "demo", Rules: OldestRules, From: "n1", Members: []string{"n1", "n2"}}
	own.settle(Identity{7}.Of(false))
	known := NewAcquaintances(own, func(m Mismatch) { t.Errorf("a mismatch: %+v", m) })
	other := Hello{Cluster: "demo", Rules: OldestRules, From: "n2", Members: own.Members, Holding: HoldsMembers}
	if reason := known.Judge(&other); reason != "" {
		t.Error(reason)
	}
	if known.Admit(&other) == "" {
		t.Error("it is heard")
	}
	// its log has the bootstrap entry, but it does not know whether that is committed
	other.Identity, other.Holding = own.Identity, HoldsRounds
	if reason := known.Admit(&other); reason != "" {
		t.Error(reason)
	}
}

// A mismatch is logged once, and cleared when the peer is fixed.
func TestMismatchIsToldOnce(t *testing.T) {
	told := 0
	known := NewAcquaintances(Hello{Cluster: "demo", Rules: OldestRules, From: "n1",
		Members: []string{"n1", "n2"}}, func(Mismatch) { told++ })
	wrong := &Hello{Cluster: "dmeo", Rules: OldestRules, From: "n2", Members: []string{"n1", "n2"}}
	for range 3 {
		known.Judge(wrong)
	}
	if m := known.Mismatches(); told != 1 || len(m) != 1 || m[0].Peer != "n2" || !strings.Contains(m[0].Reason, "dmeo") || known.Heard("n2") != nil {
		t.Errorf("told %d times, %+v", told, m)
	}
	right := *wrong
	right.Cluster = "demo"
	if reason := known.Judge(&right); reason != "" || len(known.Mismatches()) != 0 || known.Heard("n2") != &right {
		t.Errorf("%q, %+v", reason, known.Mismatches())
	}
	for i := range 3 * maxMismatches {
		known.Judge(&Hello{Cluster: "x", Rules: OldestRules, From: strings.Repeat("s", i+1), Members: []string{"s"}})
	}
	if n := len(known.Mismatches()); n != maxMismatches {
		t.Errorf("strangers leave %d mismatches", n)
	}
}
