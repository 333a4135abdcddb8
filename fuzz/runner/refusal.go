package runner

import (
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Candid has no standard for errors. Besides the variant Err, updates refuse a call with false, null, a case such as
// NotFound, a record with a flag, or a message. The search must not build on such calls, and a verdict must not count
// them as successes. The rules in this file are guesses, so no violation depends on them.

var (
	// phrase matches a text of several words, which is more likely a message than an ID.
	phrase = regexp.MustCompile(`\pL \pL`)
	// successFields holds the IDs of the cases and flags that mean success.
	successFields = []uint32{candid.Hash("ok"), candid.Hash("Ok"), candid.Hash("OK"), candid.Hash("success"),
		candid.Hash("Success")}
	// successName matches further cases that mean success, such as SuccessQueued.
	successName = regexp.MustCompile(`^(?i:ok|success|pending$|queued$)`)
)

// refusals recognizes the replies with which updates refuse a call.
type refusals struct {
	// cases maps the ID of a variant's case to whether the case is an error. A case whose name suggests neither an
	// error nor a success is absent.
	cases map[uint32]bool
	// errorOptions holds the cost centers of the methods that have returned an error message in an option. Their null
	// means success.
	errorOptions map[int]bool
	// queries holds the cost centers of queries, for which false and null are ordinary answers.
	queries map[int]bool
}

func newRefusals(apps []*App) refusals {
	r := refusals{cases: map[uint32]bool{}, errorOptions: map[int]bool{}, queries: map[int]bool{}}
	for _, id := range successFields {
		r.cases[id] = false
	}
	for _, a := range apps {
		for _, release := range []*Release{a.First, a.Last} {
			for _, m := range release.ByName {
				if r.queries[m.Center] = m.Query; m.Described {
					r.addCases(release.Module.Interface.Methods[m.Export].Results)
				}
			}
		}
	}
	return r
}

// addCases classifies the names in a method's result types, since replies have only IDs.
func (r *refusals) addCases(results []*candid.Type) {
	for _, t := range results {
		if t = t.Resolved(); t.Kind == candid.Opt {
			t = t.Elem.Resolved()
		}
		for _, f := range t.Fields {
			if isError := callresult.ErrorName.MatchString(f.Name); isError || successName.MatchString(f.Name) {
				r.cases[f.ID] = isError
			}
		}
	}
}

// match reports whether a reply of the method with the given cost center is a refusal. parts are the reply's parts.
func (r *refusals) match(center int, reply []byte, parts []candid.Part) bool {
	if len(parts) == 0 || r.queries[center] {
		return false
	}
	switch p := parts[0]; p.Type.Kind {
	case candid.Bool: // alone, or with a message
		return reply[p.Start] == 0 && (len(parts) == 1 || parts[1].Type.Kind == candid.Text)
	case candid.Text:
		return isShortText(reply, p, callresult.ErrorText)
	case candid.Record:
		return hasFalseFlag(reply, parts)
	case candid.Variant:
		return r.isErrorCase(p.Type, int(reply[p.Start]))
	case candid.Opt:
		return r.matchOption(center, reply, parts)
	}
	return false
}

// matchOption is match for a reply that begins with an option, which holds either a result or an error.
func (r *refusals) matchOption(center int, reply []byte, parts []candid.Part) bool {
	elem, present := parts[0].Type.Elem.Resolved(), reply[parts[0].Start] == 1
	switch {
	case r.listsErrors(elem):
		return present
	case !present:
		return len(parts) == 1 && !r.errorOptions[center]
	case elem.Kind == candid.Variant:
		return r.isErrorCase(elem, int(reply[parts[1].Start]))
	case isShortText(reply, parts[1], callresult.ErrorText) || isShortText(reply, parts[1], phrase):
		r.errorOptions[center] = true
		return true
	}
	return false
}

// isErrorCase reports whether case i of the variant t is named like an error, or is an alternative to Ok.
func (r *refusals) isErrorCase(t *candid.Type, i int) bool {
	if i >= min(len(t.Fields), 0x80) {
		return false
	}
	if isError, known := r.cases[t.Fields[i].ID]; known {
		return isError
	}
	return slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return slices.Contains(successFields, f.ID) })
}

// listsErrors reports whether t is a variant in which over a third of the cases are named like errors, and none like a
// success.
func (r *refusals) listsErrors(t *candid.Type) bool {
	n := 0
	for _, f := range t.Fields {
		if isError, known := r.cases[f.ID]; isError {
			n++
		} else if known {
			return false
		}
	}
	return t.Kind == candid.Variant && 3*n > len(t.Fields)
}

// isShortText reports whether the part p of a reply is a short text that matches a pattern.
func isShortText(reply []byte, p candid.Part, pattern *regexp.Regexp) bool {
	return p.Type.Kind == candid.Text && p.End-p.Start <= kindBytes &&
		pattern.Match(value.Contents(value.Text, reply[p.Start:p.End]))
}

// hasFalseFlag reports whether the record parts[0] has a field such as ok or success that is false.
func hasFalseFlag(reply []byte, parts []candid.Part) bool {
	fields := parts[0].Type.Fields

	// The parts whose parent is the record are its fields, in order.
	for _, p := range parts {
		if p.Parent != 0 {
			continue
		}
		if p.Type.Kind == candid.Bool && slices.Contains(successFields, fields[0].ID) {
			return reply[p.Start] == 0
		}
		fields = fields[1:]
	}
	return false
}
