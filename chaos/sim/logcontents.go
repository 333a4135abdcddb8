package sim

import (
	"bytes"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
)

// describeEvidence returns lines of detail for a violation that is not about differing states. For each log index in
// the evidence, it describes how the replicas' entries differ. It also lists the messages of a round whose effect a
// client call missed, or after which an application property failed.
func (ex *explainer) describeEvidence(v *check.Violation) []string {
	var lines []string
	entries := map[uint64]bool{}
	for i := range v.Evidence {
		switch e := &v.Evidence[i]; e.Kind {
		case history.Appended, history.Applied, history.Committed, history.Truncated:
			if !entries[e.Index] {
				entries[e.Index] = true
				lines = append(lines, ex.describeEntry(e.Index)...)
			}
		case history.Returned:
			if e.Round > v.Round {
				lines = append(lines, ex.describeRound(e.Round, "which was not seen")...)
			}
		case history.Judged:
			lines = append(lines, ex.describeRound(e.Round, "after which the check failed")...)
		}
	}
	return lines
}

func (ex *explainer) describeEntry(index uint64) []string {
	if index == 0 {
		return nil
	}
	var lines []string
	first, owner := (*raft.Log)(nil), 0
	if r := ex.log.at(index); r != nil {
		first = &r.entry
		lines = append(lines, fmt.Sprintf("entry %d of term %d is round %d where it was applied first", index, r.entry.Term, r.number))
		lines = append(lines, replay.RoundWords(r.entry.Data)...)
	}
	for _, m := range ex.members {
		e, _ := m.logEntry(index)
		switch {
		case e == nil:
			lines = append(lines, fmt.Sprintf("the log of node %d has no entry %d", m.number, index))
		case first == nil:
			first, owner = e, m.number
			lines = append(lines, fmt.Sprintf("node %d has entry %d of term %d", m.number, index, e.Term))
			lines = append(lines, replay.RoundWords(e.Data)...)
		case e.Term == first.Term && bytes.Equal(e.Data, first.Data):
			lines = append(lines, fmt.Sprintf("node %d has the same entry", m.number))
		default:
			other := "the one that was applied"
			if owner != 0 {
				other = fmt.Sprintf("that of node %d", owner)
			}
			lines = append(lines, fmt.Sprintf("node %d has another entry of term %d, against %s:", m.number, e.Term, other))
			lines = append(lines, replay.CompareRounds(e.Data, first.Data)...)
		}
	}
	return lines
}

// firstDifferentIndex returns the first applied index at which some log has a different entry or most logs have none.
// It returns 0 if there is no such index.
func (ex *explainer) firstDifferentIndex() uint64 {
	for _, r := range ex.log.all() {
		applied, index := &r.entry, r.entry.Index
		lack := 0
		for _, m := range ex.members {
			switch e, compacted := m.logEntry(index); {
			case compacted:
			case e == nil:
				lack++
			case e.Term != applied.Term || !bytes.Equal(e.Data, applied.Data):
				return index
			}
		}
		if lack > len(ex.members)/2 {
			return index
		}
	}
	return 0
}

// logEntry returns the replica's entry at an index, or nil, and whether the index was compacted.
func (m *member) logEntry(index uint64) (entry *raft.Log, compacted bool) {
	look := func(log *ground.Image) { entry, compacted = log.At(index), index < log.First }
	if inc := m.current(); inc != nil && inc.disk != nil {
		inc.disk.Look(look)
	} else {
		look(&m.device.image)
	}
	return entry, compacted
}

func (ex *explainer) describeRound(number uint64, remark string) []string {
	for _, r := range ex.log.all() {
		if uint64(r.number) == number {
			return append([]string{fmt.Sprintf("round %d (entry %d), %s:", number, r.entry.Index, remark)},
				replay.RoundWords(r.entry.Data)...)
		}
	}
	return nil
}
