package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

// putGuest is a canister with the update "put" and the query "get".
type putGuest struct {
	name, file string
	// put and get are the formats of the arguments: of a key and a value, and of a key.
	put, get string
}

// BenchmarkPut applies log entries of one put each to a map of 1000 keys, with the default tracker and the audit. An
// operation is a whole round, from decoding the entry to publishing the root. Use a fixed count, such as -benchtime
// 20000x: Motoko's heap grows with it. The file uses only the API of release 0.2.0, so that it runs there too.
func BenchmarkPut(b *testing.B) {
	for _, g := range []putGuest{
		{"C", "../testdata/canister/kv/kv.wasm", "%s=%s", "%s"},
		{"Motoko", "../testdata/guest/store-enhanced.wasm", "(%q, %q)", "(%q)"},
	} {
		b.Run(g.name, g.measure)
	}
}

func (g putGuest) measure(b *testing.B) {
	const keys = 1000
	m := g.install(b)
	random := rand.New(rand.NewPCG(1, 2))
	order := random.Perm(keys)
	var key, value string
	entries := make([][]byte, keys+b.N)
	for i := range entries {
		k := random.IntN(keys)
		if i < keys {
			k = order[i]
		}
		key, value = fmt.Sprint("key", k), fmt.Sprintf("%016x", random.Uint64())
		entries[i] = putEntry(b, fsm.Message{Kind: fsm.KindUpdate, Canister: "map", Method: "put",
			Arg: putArg(b, g.put, key, value)})
	}
	applyEntries(b, m, entries[:keys]...)
	began := processCPU(b)
	b.ResetTimer()
	applyEntries(b, m, entries[keys:]...)
	b.StopTimer()
	b.ReportMetric(float64(processCPU(b)-began)/float64(b.N), "cpu-ns/op")
	got, err := m.Query(fsm.Query{Canister: "map", Method: "get", Arg: putArg(b, g.get, key)})
	if err != nil || !bytes.HasSuffix(got.Reply, []byte(value)) {
		b.Fatalf("get %s = %q, %v; want %s", key, got.Reply, err, value)
	}
}

func (g putGuest) install(b *testing.B) *fsm.Machine {
	wasm, err := os.ReadFile(g.file)
	if err != nil {
		b.Fatal(err)
	}
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(engine.Close)
	m, err := fsm.New(fsm.Config{Engine: engine})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = m.Close() })
	applyEntries(b, m, putEntry(b, fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message()),
		putEntry(b, fsm.Message{Kind: fsm.KindInstall, Canister: "map", Module: wasm}))
	return m
}

func putArg(b *testing.B, format string, args ...any) []byte {
	text := fmt.Sprintf(format, args...)
	if text[0] != '(' {
		return []byte(text)
	}
	arg, err := candid.Encode(text, nil)
	if err != nil {
		b.Fatal(err)
	}
	return arg
}

func putEntry(b *testing.B, msg fsm.Message) []byte {
	data, err := (&fsm.Round{Messages: []fsm.Message{msg}}).Encode()
	if err != nil {
		b.Fatal(err)
	}
	return data
}

func applyEntries(b *testing.B, m *fsm.Machine, entries ...[]byte) {
	entry := raft.Log{Index: uint64(m.Latest().Round), Term: 1}
	for _, entry.Data = range entries {
		entry.Index++
		r, ok := m.Apply(&entry).(*fsm.RoundResult)
		if !ok || r.Results[0].Status != fsm.StatusReplied {
			b.Fatalf("entry %d: %+v, %v", entry.Index, r, m.Stopped())
		}
	}
}

func processCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
