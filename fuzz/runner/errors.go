package runner

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// maxErrorKinds limits the kinds of errors that are counted for a method.
	maxErrorKinds = 32
	// shownErrors limits the kinds of errors that a Result has for a method.
	shownErrors = 3
)

// ErrorCount is one kind of error of a method. Errors are of one kind if they have the same variant, or the same text
// apart from numbers, principals and quoted strings.
type ErrorCount struct {
	// Text describes the first error of the kind. It ends with "and similar" if others differ from that one.
	Text string `json:"text"`
	// Calls may be too low if the method has very many kinds of errors.
	Calls uint64 `json:"calls"`
}

// errorTally counts the calls of a method that ended in one kind of error.
type errorTally struct {
	// kind is the result of Stats.errorKind.
	kind string
	// first is the result of the first call that was counted.
	first fsm.Result
	calls uint64
	// varies is set if not all calls ended exactly like first.
	varies bool
	// rank is calls plus the rank of the kind that this tally has replaced.
	rank uint64
}

// errorTallies holds the most frequent kinds of errors of a method. A kind that makes up more than 1/maxErrorKinds of
// the errors is always among them (the Space-Saving algorithm).
type errorTallies []errorTally

// add counts calls that ended like r, or only similarly if varies is set. A new kind replaces the one of lowest rank if
// the list is full.
func (l *errorTallies) add(kind []byte, r *fsm.Result, calls uint64, varies bool) {
	rarest := 0
	for i := range *l {
		if e := &(*l)[i]; e.kind == string(kind) {
			e.calls, e.rank = e.calls+calls, e.rank+calls
			e.varies = e.varies || varies || r.Text != e.first.Text || !bytes.Equal(r.Reply, e.first.Reply)
			return
		} else if e.rank < (*l)[rarest].rank {
			rarest = i
		}
	}

	e := errorTally{kind: string(kind), calls: calls, rank: calls, varies: varies,
		first: fsm.Result{Status: r.Status, Text: r.Text, Reply: bytes.Clone(r.Reply)}}
	if len(*l) < maxErrorKinds {
		*l = append(*l, e)
	} else {
		e.rank += (*l)[rarest].rank
		(*l)[rarest] = e
	}
}

// mostCommon describes the most frequent errors of the method m, which d declares. d may be nil.
func (l errorTallies) mostCommon(m *Method, d *candid.Description) (common []ErrorCount) {
	l = slices.Clone(l)
	slices.SortStableFunc(l, func(a, b errorTally) int { return cmp.Compare(b.calls, a.calls) })
	for _, e := range l[:min(len(l), shownErrors)] {
		text := errorResultText(m, d, &e.first)
		if e.varies {
			text += " and similar"
		}
		common = append(common, ErrorCount{Text: text, Calls: e.calls})
	}
	return common
}

// errorResultText describes the result of a failed call of m in one short line. d declares m, or is nil.
func errorResultText(m *Method, d *candid.Description, r *fsm.Result) string {
	text := r.Status.String() + ": " + r.Text
	if r.Status == fsm.StatusReplied {
		text = "replied: "
		if callresult.Of(r.Status.String(), r.Reply, nil) == callresult.ErrorReply {
			text = "Err: "
		}
		text += calltext.Style{Go: m.goPackage}.Reply(m.Export, r.Reply, d)
	}
	return display.OneLine(display.Shortened(text))
}

// errorKind returns the kind of the failed call's result r. If that is a reply, s.parts must hold its parts. The kind
// is valid until the next call.
func (s *Stats) errorKind(r *fsm.Result) []byte {
	s.kind = append(s.kind[:0], byte(r.Status))
	if r.Status != fsm.StatusReplied {
		s.kind = append(s.kind, s.Masked(r.Text)...)
		return s.kind
	}
	// Take the cases of the variants, such as Err and InsufficientFunds, up to the first text.
	for i, p := range s.parts {
		if p.Type.Kind == candid.Variant && i+1 < len(s.parts) {
			s.kind = append(s.kind, r.Reply[p.Start:s.parts[i+1].Start]...)
		} else if p.Type.Kind == candid.Text {
			s.kind = append(s.kind, s.Masked(string(value.Contents(value.Text, r.Reply[p.Start:p.End])))...)
			break
		}
	}
	return s.kind
}
