package propose

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// costRig drives a batcher whose method "spin" uses much fuel, and whose method "dirty" takes long with little.
type costRig struct {
	t       *testing.T
	batcher *Batcher
	raft    *fakeRaft
	current *fakeRound
	took    atomic.Int64
}

func newCostRig(t *testing.T) *costRig {
	r := &costRig{t: t}
	r.batcher, r.raft = testBatcher(t, func(cfg *Config, hooks *Hooks) {
		cfg.RoundMessages, cfg.RoundsInFlight = 100, 1
		hooks.ApplyTime = func() time.Duration { return time.Duration(r.took.Load()) }
	})
	t.Cleanup(func() { // ends the rounds in flight
		r.batcher.mu.Lock()
		r.batcher.held++
		r.batcher.mu.Unlock()
		r.finish()
	})
	return r
}

// send queues a message for each word. The prefix "stream/" makes it ordered, "session/" puts it into session 1.
func (r *costRig) send(words string) {
	r.t.Helper()
	for word := range strings.FieldsSeq(words) {
		p := newProposal(fsm.Message{Kind: fsm.KindUpdate, Canister: "c", Method: word[strings.Index(word, "/")+1:]})
		p.ordered = strings.HasPrefix(word, "stream/")
		if strings.HasPrefix(word, "session/") {
			p.message.Session = 1
		}
		if word == "stop" {
			p.message.Kind = fsm.KindStop
		}
		if err := r.batcher.enqueue(p); err != nil {
			r.t.Fatalf("%s: %v", word, err)
		}
	}
}

func (r *costRig) finish() {
	if r.current == nil {
		return
	}
	result := &fsm.RoundResult{}
	r.took.Store(0)
	for _, m := range r.current.round.Messages {
		fuel := map[string]uint64{"spin": 4e9, "dirty": 1e5, "put": 1e3}[m.Method]
		result.Results = append(result.Results, fsm.Result{Status: fsm.StatusReplied, Fuel: fuel})
		result.Fuel += fuel
		if m.Method == "dirty" {
			r.took.Add(int64(time.Second))
		}
	}
	r.current.answer <- result
}

// expect finishes the round in flight, and checks the methods of the following ones. The last stays in flight.
func (r *costRig) expect(rounds ...string) {
	r.t.Helper()
	for i, want := range rounds {
		r.finish()
		r.current = <-r.raft.proposed
		var methods []string
		for _, m := range r.current.round.Messages {
			methods = append(methods, m.Method)
		}
		if got := strings.Join(methods, " "); got != want {
			r.t.Fatalf("round %d has %q, want %q", i+1, got, want)
		}
	}
}

func TestBatcher_SlowMethods(t *testing.T) {
	for _, c := range []struct {
		name, first, queued string
		rounds              []string
	}{
		{"quick methods share a round", "put", "put put put put put", []string{"put put put put put"}},
		{"much fuel", "spin", "spin spin spin", []string{"spin", "spin", "spin"}},
		{"much time", "dirty", "dirty dirty", []string{"dirty", "dirty"}},
		{"unknown method", "put", "spin spin spin spin spin", []string{"spin spin spin", "spin", "spin"}},
		{"quick calls overtake", "spin", "spin spin put", []string{"spin put", "spin"}},
		{"streams keep their order", "spin", "spin stream/spin stream/put", []string{"spin", "spin put"}},
		{"sessions keep their order", "spin", "spin session/spin session/put", []string{"spin", "spin put"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newCostRig(t)
			r.send(c.first)
			r.expect(c.first)
			r.send(c.queued)
			r.expect(c.rounds...)
		})
	}
}

func TestBatcher_StopPassesFullQueue(t *testing.T) {
	r := newCostRig(t)
	for range 2 {
		r.send("spin")
		r.expect("spin")
	}
	r.send(strings.Repeat("spin ", r.batcher.cfg.QueueMessages) + "stop")
	r.expect("stop")
	r.send("stop")
	r.expect("spin stop") // and slow messages do not starve
}

// A method that works and then traps is estimated by its work, not as free.
func TestMethodCosts_WorkBeforeATrap(t *testing.T) {
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	module, err := canister.ParseWAT([]byte(`(module (func (export "canister_update burn") (local $n i32)
	  (local.set $n (i32.const 1000000))
	  (loop (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))
	  (drop (i32.div_u (i32.const 1) (local.get $n)))))`))
	if err != nil {
		t.Fatal(err)
	}
	burn := fsm.Message{Kind: fsm.KindUpdate, Canister: "c", Method: "burn"}
	for rules, want := range map[fsm.Rules]time.Duration{fsm.Rules4: 0, fsm.Rules5: time.Second} {
		m, err := fsm.New(fsm.Config{Engine: engine})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		var result *fsm.RoundResult
		for i, msg := range []fsm.Message{fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: rules}.Message(),
			{Kind: fsm.KindInstall, Canister: "c", Module: module}, burn} {
			if result, err = m.ApplyRound(uint64(i+1), &fsm.Round{Messages: []fsm.Message{msg}}); err != nil {
				t.Fatal(err)
			}
		}
		costs := methodCosts{}
		costs.learn([]*Proposal{newProposal(burn)}, result, time.Second)
		if got := costs.estimate(&burn).Round(time.Millisecond); got != want {
			t.Errorf("rule set %d: estimate %v after a round of a second, want %v", rules, got, want)
		}
	}
}
