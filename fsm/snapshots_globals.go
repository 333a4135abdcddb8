package fsm

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// A canister's state, and a snapshot taken from it, hold the mutable globals. From Rules5 on, metadata lists what the
// Internet Computer's replica does: program.SnapshotGlobals, and then its instruction counter, an i64 without meaning
// between messages. The clock of a module that has one precedes the counter. An uploaded snapshot keeps such a list.

// listedGlobals returns the globals in the metadata of snapshot s.
func (q *request) listedGlobals(s *canisterSnapshot) ([]canister.Global, error) {
	if q.rules < snapshotGlobalsRules || s.uploaded() {
		return s.Globals, nil
	}
	layout, err := globalsLayout(loadPages(q.machine.pages, s.memories[codeMemory], s.CodeBytes), s.Rules, len(s.Globals))
	if err != nil {
		return nil, fmt.Errorf("round %d: %w", q.next.Round, err)
	}
	var list []canister.Global
	for _, g := range layout {
		if g.Mutable >= 0 {
			list = append(list, s.Globals[g.Mutable])
		} else {
			list = append(list, canister.Global{Type: byte(g.Type), Lo: g.Lo, Hi: g.Hi})
		}
	}
	return append(list, canister.Global{Type: byte(program.I64)}), nil
}

// uploadedGlobals returns the mutable globals of the uploaded snapshot s, whose module is p. ok is false if its list
// does not match the module. The instruction counter may be missing, since the specification does not mention it. The
// values of constants are ignored.
func (s *canisterSnapshot) uploadedGlobals(p *canister.Program) (mutable []canister.Global, ok bool, err error) {
	layout, err := globalsLayout(p.Binary, s.Rules, len(p.Globals))
	if err != nil {
		return nil, false, err
	}
	list := s.Globals
	if n := len(layout); len(list) == n+1 && list[n].Type == byte(program.I64) {
		list = list[:n]
	}
	sameType := func(g canister.Global, want program.SnapshotGlobal) bool { return g.Type == byte(want.Type) }
	if !slices.EqualFunc(list, layout, sameType) {
		return nil, false, nil
	}
	mutable = slices.Grow(mutable, len(p.Globals))[:len(p.Globals)] // nil if there are none, as in an instance's state
	for i, g := range layout {
		if g.Mutable >= 0 {
			mutable[g.Mutable] = list[i]
		}
	}
	return mutable, true, nil
}

// globalsLayout describes the listed globals of a valid module, without the counter. mutable is the number of globals
// in its state, which reveals whether it has a clock.
func globalsLayout(wasm []byte, rules Rules, mutable int) ([]program.SnapshotGlobal, error) {
	layout, err := program.SnapshotGlobals(wasm, uint64(rules))
	if err != nil {
		return nil, fmt.Errorf("globals of a snapshot: %w", err)
	}
	last := mutable - 1
	if last >= 0 && !slices.ContainsFunc(layout, func(g program.SnapshotGlobal) bool { return g.Mutable == last }) {
		layout = append(layout, program.SnapshotGlobal{Type: program.I64, Mutable: last})
	}
	return layout, nil
}
