package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// economy generates rounds in which three puppets, which control each other, use everything that Rules4 add.
type economy struct {
	t *testing.T
	*rand.Rand
	snapshots [5]uint64 // about how many each canister has taken
}

func (e *economy) anyID() uint64 { return 1 + e.Uint64N(4) }

// management returns a method of the management canister and the fields of its argument.
func (e *economy) management() (method, fields string) {
	n := e.anyID()
	snapshot := func(of uint64) string { return snapshotID(CanisterID(of), e.Uint64N(e.snapshots[of]/2+1)) }
	switch e.IntN(16) {
	case 0, 1, 2:
		e.snapshots[n]++
		return "take_canister_snapshot", fmt.Sprintf("%s; uninstall_code = opt %t", id(n), e.IntN(10) == 0)
	case 3, 4, 5:
		return "load_canister_snapshot", id(n) + "; snapshot_id = " + snapshot([]uint64{n, n, e.anyID()}[e.IntN(3)])
	case 6:
		return "delete_canister_snapshot", id(n) + "; snapshot_id = " + snapshot(n)
	case 7:
		return "deposit_cycles", id(n)
	case 8:
		return "provisional_top_up_canister", id(n) + "; amount = 1000"
	case 9:
		return "create_canister", e.settings("opt ")
	case 10:
		return "provisional_create_canister_with_cycles", "specified_id = opt " + principalText(canister.Principal(4+e.Uint64N(20)))
	case 11:
		return "update_settings", id(n) + "; " + e.settings("")
	case 12:
		return []string{"stop_canister", "delete_canister"}[e.IntN(2)], id(3 + e.Uint64N(3))
	case 13:
		return "upload_chunk", fmt.Sprintf(`%s; chunk = blob "%d"`, id(n), e.IntN(3))
	case 14:
		return "canister_info", id(n) + "; num_requested_changes = opt 20"
	}
	return "start_canister", id(n)
}

func (e *economy) settings(opt string) string {
	return fmt.Sprintf(`settings = %srecord { controllers = opt vec { principal "2vxsx-fae"; %s; %s }; %s; wasm_memory_threshold = opt %d }`,
		opt, principalText(canister.Principal(1)), principalText(canister.Principal(2)), variables("v", fmt.Sprint(e.IntN(9))),
		4<<30-e.IntN(8)<<16)
}

func (e *economy) script(depth int) (s script) {
	inner := func() script {
		if depth == 0 {
			return []script{"", accept(7) + reply(""), accept(9) + trap, reject(""), burn(1), replyVariable("v")}[e.IntN(6)]
		}
		return e.script(depth - 1)
	}
	for range 1 + e.IntN(3) {
		switch e.IntN(8) {
		case 0:
			s += count + store(uint16(e.IntN(4))) + fill(1+uint16(e.IntN(6)))
		case 1:
			s += accept(uint16(e.IntN(50))) + burn(uint16(e.IntN(3)))
		case 2:
			s += within(uint16(e.IntN(3)))
		case 3:
			method, fields := e.management()
			s += attach(uint16(e.IntN(100))) + managing(e.t, method, fields, count)
		case 4:
			s += inner()
		default:
			s += attach(uint16(e.IntN(100))) + call{to: CanisterID(e.anyID()), arg: inner(), onReply: inner(), clean: burn(1)}.script()
		}
	}
	return s
}

func economyLog(t *testing.T, seed uint64, rounds int) []*Round {
	e := &economy{t: t, Rand: rand.New(rand.NewPCG(seed, 4))}
	module, names := puppet4(t, lowMemory), []string{"a", "b", "c"}
	manage := func(method, fields string) Message {
		return update(ManagementCanister, method, string(candidArg(t, method, "(record { "+fields+" })")))
	}
	first := &Round{Messages: []Message{Charter{Cluster: ClusterIdentity{1}, Rules: Rules3}.Message()}}
	second := &Round{Messages: []Message{testBootstrap.Message()}}
	for i, name := range names {
		first.Messages = append(first.Messages, Message{Kind: KindInstall, Canister: name, Module: module})
		second.Messages = append(second.Messages, manage("update_settings", id(uint64(i+1))+"; "+e.settings("")))
	}
	log := []*Round{first, second}
	for n := range rounds {
		round := &Round{Time: int64(n) * int64(400*time.Millisecond)}
		for range e.IntN(6) {
			switch name := names[e.IntN(3)]; e.IntN(10) {
			case 0, 1, 2, 3:
				round.Messages = append(round.Messages, manage(e.management()))
			case 4:
				round.Messages = append(round.Messages, Message{Kind: []Kind{KindUpgrade, KindReinstall}[e.IntN(2)], Canister: name,
					Module: module, Memory: canister.MemoryPersistence(e.IntN(3))})
			default:
				round.Messages = append(round.Messages, run(name, e.script(e.IntN(2))))
			}
		}
		log = append(log, round)
	}
	return log
}

// checkPagesOwned checks that the store has exactly the pages that the state names, and that all can be read.
func (r *replica) checkPagesOwned() {
	r.t.Helper()
	live, named := r.livePages(), map[pagetrie.Value]bool{}
	for _, c := range r.state.canisters {
		for _, set := range append(c.snapshotMemories(), c.memories(c.State)) {
			for _, v := range set {
				for _, handle := range v.Pages.All() {
					named[handle] = len(r.pages.Page(handle)) > 0
				}
			}
		}
	}
	if live != len(named) {
		r.t.Errorf("the store has %d pages, the state names %d", live, len(named))
	}
}

// One log gives the same roots with any tracker and any number of workers, and with a restart after every round. No
// round loses or invents a cycle, and no page is lost or leaked.
func TestRules4_AreDeterministic(t *testing.T) {
	logs, rounds := sweep.Size[uint64](1, 2), 120
	if !longtest.Enabled() {
		logs, rounds = 1, 40
	}
	seen := map[string]int{}
	for seed := range logs {
		log := economyLog(t, seed, rounds)
		r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache), Tracker: memstore.TrackerCompare, Workers: 1})
		var want []pagetrie.Hash
		for _, round := range log {
			result := r.apply(round)
			want = append(want, result.Root)
			totals := r.Status().Cycles
			if !totals.Conserved() {
				t.Fatalf("seed %d, round %d: %s", seed, result.Round, totals)
			}
			seen[fmt.Sprint("in flight ", !totals.InFlight.IsZero())]++
			seen[fmt.Sprint("hook ", r.state.canisters[0].LowMemory)]++
			for i, got := range result.Results {
				seen[fmt.Sprint(round.Messages[i].Method, " ", got.Status)]++
			}
		}
		r.rest()
		r.checkPagesOwned()
		trackers := memstore.Trackers()
		for _, s := range []settings{{workers: 4, tracker: trackers[seed%uint64(len(trackers))]}, {workers: 2, restarts: 1}} {
			s.level = canister.OptSpeed
			if got := play(t, log, s, seed); !slices.Equal(got, want) {
				t.Errorf("seed %d, %v: other roots", seed, s)
			}
		}
	}
	for _, want := range []string{"in flight true", "hook executed", "take_canister_snapshot replied", "load_canister_snapshot replied",
		"delete_canister_snapshot replied", "provisional_create_canister_with_cycles replied", "run pending"} {
		if seen[want] == 0 {
			t.Errorf("%s: never; %v", want, seen)
		}
	}
}
