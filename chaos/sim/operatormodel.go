package sim

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// operatorModel is the documented behaviour of the operator's canister (operator.wat), for messages that run one
// after another, each in a later round than the answer to the one before.
type operatorModel struct {
	stopped, deleted bool
	// shortReplies is set while the canister's limit ReplyBytes is too low for its replies.
	shortReplies bool
	// heap, stable and fired are the canister's counts.
	heap, stable, fired uint64
	// timer is the time of the timer that was set and is not yet known to have fired, or 0.
	timer uint64
}

// The arguments of the operator's changes of limits.
const (
	shortReplies = "ReplyBytes=31"
	fullReplies  = "ReplyBytes=32"
)

// The reject codes that the canister's calls get.
const (
	canisterReject = 4
	canisterError  = 5
)

// stranger is a caller that does not control the operator's canister.
var stranger = []byte{9, 9}

// generate returns a random message. It prefers those that end a state in which calls fail.
func (m *operatorModel) generate(random *rand.Rand, module []byte) fsm.Message {
	msg := fsm.Message{Kind: fsm.KindUpdate, Canister: operatorCanister}
	switch recovers := random.IntN(2) == 0; {
	case recovers && m.deleted:
		msg.Kind = fsm.KindInstall
	case recovers && m.stopped:
		msg.Kind = []fsm.Kind{fsm.KindStart, fsm.KindStart, fsm.KindDelete}[random.IntN(3)]
	case recovers && m.shortReplies:
		msg.Kind, msg.Arg = fsm.KindLimits, []byte(fullReplies)
	case m.heap == m.stable && m.heap > 0 && random.IntN(4) == 0: // only in this state can a guard undo an upgrade
		msg.Kind = fsm.KindUpgrade
	case random.IntN(3) == 0:
		kinds := []fsm.Kind{fsm.KindStop, fsm.KindStop, fsm.KindStart, fsm.KindDelete, fsm.KindInstall, fsm.KindUpgrade,
			fsm.KindUpgrade, fsm.KindReinstall, fsm.KindLimits}
		if msg.Kind = kinds[random.IntN(len(kinds))]; random.IntN(4) == 0 && !m.deleted {
			msg.Caller = stranger
		}
	default:
		methods := []string{"add", "reject", "ignore", "trap", "arm", "arm", "call", "missing"}
		msg.Method = methods[random.IntN(len(methods))]
		msg.Arg = binary.LittleEndian.AppendUint64(nil, []uint64{1, 2, uint64(time.Second)}[random.IntN(3)])
	}
	switch {
	case msg.Kind == fsm.KindUpgrade:
		msg.Module = module
		msg.Memory = []canister.MemoryPersistence{canister.MemoryKeep, canister.MemoryReplace}[random.IntN(2)]
		if random.IntN(4) > 0 {
			msg.Extra = &fsm.MessageExtra{Guard: &fsm.Guard{Invariants: []string{"counts_agree"}}}
		}
	case msg.Kind == fsm.KindInstall || msg.Kind == fsm.KindReinstall:
		msg.Module = module
	case msg.Kind == fsm.KindLimits && msg.Arg == nil:
		msg.Arg = []byte(shortReplies)
	}
	return msg
}

// accepts reports whether the model can predict the effect of msg. An upgrade that keeps the memory clears the timer
// and keeps its count, and the operator may not know whether the timer has fired by then.
func (m *operatorModel) accepts(msg *fsm.Message) bool {
	return msg.Kind != fsm.KindUpgrade || msg.Memory != canister.MemoryKeep || m.timer == 0
}

// judge applies msg to the model, and returns an error unless r is the result that it must have.
func (m *operatorModel) judge(msg *fsm.Message, r *fsm.Result) error {
	if msg.Kind != fsm.KindUpdate {
		return wantStatus(r, m.change(msg), 0)
	}
	switch {
	case m.stopped || m.deleted:
		return wantStatus(r, fsm.StatusRefused, 0)
	case msg.Method == "missing":
		return wantStatus(r, fsm.StatusRefused, canisterError)
	case msg.Method == "reject":
		m.add(1)
		return wantStatus(r, fsm.StatusRejected, canisterReject)
	case msg.Method == "ignore":
		m.add(1)
		return wantStatus(r, fsm.StatusNoReply, canisterError)
	case msg.Method == "call" && m.shortReplies: // the callee and the callback trap
		m.add(1)
		fallthrough
	case msg.Method == "trap" || m.shortReplies:
		return wantStatus(r, fsm.StatusTrapped, canisterError)
	case msg.Method == "call":
		m.add(3)
	case msg.Method != "get":
		m.add(1)
	}
	return m.judgeReply(msg, r)
}

func (m *operatorModel) add(n uint64) { m.heap, m.stable = m.heap+n, m.stable+n }

// judgeReply compares a reply with the counts. A timer fires before the messages of the first round at or after its
// time in which the canister runs.
func (m *operatorModel) judgeReply(msg *fsm.Message, r *fsm.Result) error {
	if err := wantStatus(r, fsm.StatusReplied, 0); err != nil {
		return err
	}
	var got [4]uint64
	if n, err := binary.Decode(r.Reply, binary.LittleEndian, got[:]); err != nil || n != len(r.Reply) {
		return fmt.Errorf("the reply is %x", r.Reply)
	}
	now := got[3]
	// A query may read the state after the very round that started the canister, in which the timer could not fire.
	// A callback runs before the timer of its round. In both cases, the next update's reply must show the timer.
	mayPrecede := msg.Method == "get" || msg.Method == "call"
	if m.timer != 0 && m.timer <= now && (!mayPrecede || got[2] > m.fired) {
		m.fired, m.timer = m.fired+1, 0
	}
	if msg.Method == "arm" {
		m.timer = now + binary.LittleEndian.Uint64(msg.Arg)
	}
	if want := [4]uint64{m.heap, m.stable, m.fired, now}; got != want {
		return fmt.Errorf("the counts of memory, stable memory and timer are %v, want %v", got[:3], want[:3])
	}
	return nil
}

// change applies a message that manages the canister, and returns its status.
func (m *operatorModel) change(msg *fsm.Message) fsm.Status {
	if msg.Caller != nil || m.deleted != (msg.Kind == fsm.KindInstall) || msg.Kind == fsm.KindDelete && !m.stopped {
		return fsm.StatusRefused
	}
	switch msg.Kind {
	case fsm.KindInstall, fsm.KindDelete:
		*m = operatorModel{deleted: msg.Kind == fsm.KindDelete}
	case fsm.KindStop, fsm.KindStart:
		m.stopped = msg.Kind == fsm.KindStop
	case fsm.KindLimits:
		m.shortReplies = string(msg.Arg) == shortReplies
	case fsm.KindReinstall:
		m.heap, m.stable, m.fired, m.timer = 0, 0, 0, 0
	case fsm.KindUpgrade:
		breaksCounts := msg.Memory == canister.MemoryReplace && m.heap == m.stable && m.heap > 0
		if isGuarded := msg.Extra != nil; isGuarded && breaksCounts {
			return fsm.StatusRefused
		}
		if m.timer = 0; msg.Memory == canister.MemoryReplace {
			m.heap, m.fired = 0, 0
		}
	}
	return fsm.StatusReplied
}

func wantStatus(r *fsm.Result, status fsm.Status, code uint32) error {
	if r.Status != status || r.RejectCode != code {
		return fmt.Errorf("the result is %s with code %d %q, want %s with code %d", r.Status, r.RejectCode, r.Text,
			status, code)
	}
	return nil
}
