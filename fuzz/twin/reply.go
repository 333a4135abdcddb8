package twin

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file compares the replies of two instances to one call. It tells a reply that only lists in another order from
// one that really differs.

// likeness says how two replies to one call compare. A greater one is further from equal.
type likeness uint8

const (
	// equal means that the replies are the same.
	equal likeness = iota
	// reordered means that their lists have the same elements in another order.
	reordered
	// different means any other difference.
	different
)

// replyDiff is the result of a comparison of two replies.
type replyDiff struct {
	likeness
	// omitted has the differences in what the messages omit, such as unexported fields.
	omitted []gostate.Change
	// private is set if the Go values differ only in fields that clients do not receive. Such fields do not affect
	// likeness.
	private bool
}

// compareReplies is like diffReplies for replies that should be equal, and notes for the verdict what it has skipped or
// guessed.
func (c *Checker) compareReplies(original *call, other *outcome, rules gostate.TwinOptions) (replyDiff, error) {
	return c.diffReplies(original, other, rules, &c.Counts)
}

// diffReplies compares the reply of a call with that of another instance: first the messages, and then the Go values if
// the messages may omit a part of them.
func (c *Checker) diffReplies(original *call, other *outcome, rules gostate.TwinOptions,
	notes *Counts) (d replyDiff, err error) {
	bothPanic := original.result.Status == fsm.StatusTrapped && other.result.Status == fsm.StatusTrapped
	switch {
	case c.isFSM && bothPanic: // behind Raft both replicas end, and no client gets the text
	case sameResult(&original.result, &other.result):
	case c.sameUpToOrder(original.export, &original.result, &other.result):
		d.likeness = reordered
	case rules.Restored && rules.LocalOffset != 0 && c.sameUpToOffsets(original, other):
		notes.otherOffsets = addNames(notes.otherOffsets, c.goName(original.export))
	default:
		return replyDiff{likeness: different}, nil
	}

	if original.results == nil || other.results == nil {
		return d, nil
	}

	// The messages agree at least up to order. Now compare the Go values behind them.
	rules.Local = c.Local
	rules.NoSignals = c.isFSM
	err = c.open(*original.results, *other.results, func(x, y *gostate.State) error {
		found, err := gostate.CompareReplies(x, y, rules, compareOptions)
		c.compareWork += uint64(found.Steps) * compareStepWork
		notes.addComparison(&found)
		if len(found.LocalTimes) > 0 {
			notes.localTimes = addNames(notes.localTimes, "replies of "+c.goName(original.export))
		}

		if !found.Differ() || err != nil {
			return err
		}
		d.omitted = found.List
		if !c.reachesClients(&found) {
			d.private = true
			return nil
		}

		// A second comparison, which ignores the order of slices, tells reordered from different.
		d.likeness = reordered
		rules.Unordered = true
		if found, err = gostate.CompareReplies(x, y, rules, compareOptions); c.reachesClients(&found) {
			d.likeness = different
		}
		return err
	})
	return d, err
}

// reachesClients reports whether replies differ in more than private fields. A struct that has exported fields is made
// for an encoder, so its unexported fields are assumed to stay in the server, like a timing for its log. That errs
// towards a warning. The assumption is not made for errors, for types that encode themselves, or for a raft.FSM, whose
// server unpacks the result of Apply.
func (p *Program) reachesClients(found *gostate.TwinChanges) bool {
	return found.Differ() && (found.Public || p.isFSM)
}

// findResults sets o.results after the call c, if its settings s ask for the whole reply. It leaves the machine in the
// state of o.
func (m *machine) findResults(c *call, s hooks.Settings, o *outcome) error {
	if s.Mode&hooks.WholeReply == 0 || o.result.Status != fsm.StatusReplied {
		return nil
	}
	if !c.query {
		o.results = new(o.memory)
		return nil
	}

	// The memory of a query is discarded, so it runs again as an update.
	update := call{export: metadata.QueryPrefix + c.export, arg: c.arg}
	update.result.Fuel = o.result.Fuel
	again, err := m.send(&update, s)
	if err != nil {
		return err
	}
	o.results = again.results
	return m.Restore(o.state)
}

func sameResult(a, b *fsm.Result) bool {
	return a.Status == b.Status && bytes.Equal(a.Reply, b.Reply) && a.Text == b.Text
}

// sameUpToOrder reports whether two results of a method list the same things.
func (p *Program) sameUpToOrder(export string, a, b *fsm.Result) bool {
	if a.Status != fsm.StatusReplied || b.Status != fsm.StatusReplied {
		return sameResult(a, b)
	}
	return sortedLists(p.printer.WholeReply(export, a.Reply)) == sortedLists(p.printer.WholeReply(export, b.Reply))
}

// sortedLists returns a text in JSON with all arrays sorted. It returns any other text as it is.
func sortedLists(text string) string {
	var sorted func(v any) string
	sorted = func(v any) string {
		var parts []string
		switch v := v.(type) {
		case []any:
			for _, element := range v {
				parts = append(parts, sorted(element))
			}
		case map[string]any:
			for key, element := range v {
				parts = append(parts, sorted(key)+":"+sorted(element))
			}
		default:
			leaf, _ := json.Marshal(v) // it was decoded from JSON
			return string(leaf)
		}
		slices.Sort(parts)
		return "[" + strings.Join(parts, ",") + "]"
	}

	var v any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if !json.Valid([]byte(text)) || decoder.Decode(&v) != nil {
		return text
	}
	return sorted(v)
}
