package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/memstore"
)

// The operations of testdata/script.wat.
const (
	scriptFill = iota // b bytes at a with c
	scriptGrow        // by a Wasm pages
	scriptRead        // b bytes at a into the reply
	scriptLoad        // the byte at a
)

// scriptBytes is its initial memory: nearly five huge pages, enough for adaptive to make some.
const scriptBytes = 150 * memstore.WasmPageSize

func scriptModule(t testing.TB) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/script.wat")
	if err != nil {
		t.Fatal(err)
	}
	code, err := canister.ParseWAT(text)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func scriptOp(op, a, b, c int) (out []byte) {
	for _, word := range []int{op, a, b, c} {
		out = binary.LittleEndian.AppendUint32(out, uint32(word))
	}
	return out
}

// eachTracker runs a subtest for every tracker. One that the kernel refuses falls back to cow.
func eachTracker(t *testing.T, test func(t *testing.T, cfg Config)) {
	engine := newEngine(t, canister.OptSpeed, sharedCache)
	for _, tracker := range memstore.Trackers() {
		t.Run(string(tracker), func(t *testing.T) { test(t, Config{Engine: engine, Tracker: tracker}) })
	}
}

// memoryModel drives a canister, and keeps what its memory must hold as a plain byte slice.
type memoryModel struct {
	*replica
	rand   *rand.Rand
	module []byte
	memory []byte
	undo   []func() // of the message that is being generated
}

// modelled is a generated script and its expected outcome.
type modelled struct {
	arg, reply []byte
	status     Status
}

func (m *memoryModel) replace(memory []byte) {
	old := m.memory
	m.memory, m.undo = memory, append(m.undo, func() { m.memory = old })
}

func (m *memoryModel) grow(wasmPages int) {
	m.replace(append(m.memory, make([]byte, wasmPages*memstore.WasmPageSize)...))
}

// span returns a range behind page 0. It favours a few pages at either end, and sometimes covers huge pages.
func (m *memoryModel) span() (at, n int) {
	const page = memstore.PageSize
	near := m.rand.IntN(8 * page)
	at = []int{page + near, len(m.memory) - 1 - near, page + m.rand.IntN(len(m.memory)-page)}[m.rand.IntN(3)]
	if n = 1 + m.rand.IntN(3*page); m.rand.IntN(16) == 0 {
		n = m.rand.IntN(5 << 20)
	}
	return at, min(n, len(m.memory)-at)
}

// generate makes a script and applies it to the model. The model is rolled back if the script traps or keep is false.
func (m *memoryModel) generate(replies, keep bool) modelled {
	s := modelled{status: StatusReplied}
	for range m.rand.IntN(8) {
		switch at, n := m.span(); m.rand.IntN(6) {
		case 0:
			pages := []int{0, 1, 1, 2, 3, 33}[m.rand.IntN(6)]
			s.arg = append(s.arg, scriptOp(scriptGrow, pages, 0, 0)...)
			m.grow(pages)
		case 1, 2:
			if n = min(n, 2*memstore.PageSize); replies {
				s.arg, s.reply = append(s.arg, scriptOp(scriptRead, at, n, 0)...), append(s.reply, m.memory[at:at+n]...)
			}
		default:
			x, old := m.rand.IntN(3), slices.Clone(m.memory[at:at+n])
			s.arg = append(s.arg, scriptOp(scriptFill, at, n, x)...)
			copy(m.memory[at:], bytes.Repeat([]byte{byte(x)}, n))
			m.undo = append(m.undo, func() { copy(m.memory[at:], old) })
		}
	}
	if replies {
		s.reply = binary.LittleEndian.AppendUint32(s.reply, uint32(len(m.memory)/memstore.WasmPageSize))
	}
	if m.rand.IntN(4) == 0 { // the first byte out of bounds, which an earlier trap may have had in bounds
		s = modelled{arg: append(s.arg, scriptOp(scriptLoad, len(m.memory), 0, 0)...), status: StatusTrapped}
	}
	if !keep || s.status == StatusTrapped {
		for _, undo := range slices.Backward(m.undo) {
			undo()
		}
	}
	m.undo = nil
	return s
}

func (m *memoryModel) want(got Result, s modelled) {
	m.t.Helper()
	if got.Status != s.status || s.reply != nil && !bytes.Equal(got.Reply, s.reply) {
		m.t.Fatalf("after index %d: %s (%s), want %s and the model's reply", m.index, got.Status, got.Text, s.status)
	}
}

// updates applies a round of several messages, so that some share a transaction.
func (m *memoryModel) updates() {
	var round Round
	var scripts []modelled
	for range 1 + m.rand.IntN(4) {
		method := []string{"run", "run", "run", "try"}[m.rand.IntN(4)]
		s := m.generate(true, method == "run")
		scripts, round.Messages = append(scripts, s), append(round.Messages, update("m", method, string(s.arg)))
	}
	for i, got := range m.apply(&round).Results {
		m.want(got, scripts[i])
	}
}

func (m *memoryModel) change(kind Kind, memory canister.MemoryPersistence) {
	if memory == canister.MemoryKeep { // canister_pre_upgrade
		m.grow(1)
		m.memory[len(m.memory)-memstore.WasmPageSize] = 9
	} else {
		m.replace(make([]byte, scriptBytes))
	}
	s := m.generate(false, true)
	m.want(m.one(Message{Kind: kind, Canister: "m", Module: m.module, Arg: s.arg, Memory: memory}), s)
}

func (m *memoryModel) step() (err error) {
	switch m.rand.IntN(24) {
	case 0:
		m.change(KindReinstall, canister.MemoryByModules)
	case 1:
		m.change(KindUpgrade, canister.MemoryReplace)
	case 2, 3:
		m.change(KindUpgrade, canister.MemoryKeep)
	case 4:
		m.updates()
		m.checkpoint()
	case 5, 6:
		m.updates()
		m.checkpoint()
		err = m.Restore(m.openNewest())
	case 7:
		_, err = m.Audit(m.t.Context())
	case 8, 9, 10, 11:
		s := m.generate(true, false)
		var got QueryResult
		if got, err = m.Query(Query{Canister: "m", Method: "try", Arg: s.arg}); err == nil {
			m.want(got.Result, s)
		}
	case 12, 13:
		m.checkpoint()
		m.updates()
		err = m.tryMap(0)
	case 14:
		_, err = m.MapCheckpoint(m.t.Context(), nil, 0)
	default:
		m.updates()
	}
	if err != nil {
		return err
	}
	return m.compareState()
}

func (m *memoryModel) compareState() error {
	v := m.state.canisterNamed("m").State.Memory
	if v.Size.Bytes() != uint64(len(m.memory)) {
		return fmt.Errorf("the state has %d bytes, the model %d", v.Size.Bytes(), len(m.memory))
	}
	zero := make([]byte, memstore.PageSize)
	for i := range uint64(v.Size) {
		page := zero
		if h, ok := v.Pages.Get(i); ok {
			page = m.pages.Page(h)
		}
		if !bytes.Equal(page, m.memory[i*memstore.PageSize:][:memstore.PageSize]) {
			return fmt.Errorf("page %d of the state differs from the model", i)
		}
	}
	return nil
}

// TestMemoryModel runs random lifecycles of a canister under every tracker. LOCKSTEP_PROGRAMS sets the number of seeds.
func TestMemoryModel(t *testing.T) {
	seeds, err := strconv.ParseUint(os.Getenv("LOCKSTEP_PROGRAMS"), 10, 64)
	if err != nil {
		seeds = 1
	}
	steps := 80
	if !longtest.Enabled() {
		steps = 30
	}
	eachTracker(t, func(t *testing.T, cfg Config) {
		for seed := range seeds {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				defer t.Logf("repeat: LOCKSTEP_LONG=1 LOCKSTEP_PROGRAMS=%d go test ./fsm -run '%s$'", seeds, t.Name())
				m := &memoryModel{replica: newReplica(t, cfg), module: scriptModule(t)}
				m.rand = rand.New(rand.NewPCG(seed, 0))
				for m.memory == nil { // an installation may trap too
					m.change(KindInstall, canister.MemoryByModules)
				}
				for n := range steps {
					if err := m.step(); err != nil {
						t.Fatalf("step %d: %v", n, err)
					}
				}
				if _, err := m.Audit(t.Context()); err != nil {
					t.Fatal(err)
				}
			})
		}
	})
}
