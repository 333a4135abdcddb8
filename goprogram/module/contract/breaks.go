package contract

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Change is a pair of versions.
type Change struct {
	Old, Next *Contract
	// IsApproximate is set if both are from OfInterface. Names are then compared without case and underscores.
	IsApproximate bool
	// OldParams and NextParams have the names of each method's parameters, where they are known.
	OldParams, NextParams map[string][]string
}

// Break is a change of a method that affects a client of the old version.
type Break struct {
	// Text continues a sentence that begins with the method's name.
	Text string
	// IsSilent is set if the client may send or read a wrong value without an error.
	IsSilent bool
}

// Breaks returns the breaks of a method. There are none if a version lacks the method.
func (c Change) Breaks(export string) []Break {
	if c.Old.Sent[export] == nil || c.Next.Sent[export] == nil {
		return nil
	}

	arguments := &comparison{old: c.Old.Sent[export], next: c.Next.Sent[export], isApproximate: c.IsApproximate}
	results := &comparison{old: c.Old.Received[export], next: c.Next.Received[export], isApproximate: c.IsApproximate,
		isResult: true}

	breaks := arguments.run()
	if !arguments.isUnreadable {
		breaks = append(breaks, movedParameter(c.OldParams[export], c.NextParams[export])...)
	}
	return append(breaks, results.run()...)
}

// movedParameter returns a break if a parameter has taken another one's place. If the types fit, only names show that.
// It is silent only if names have changed places: otherwise both may have been renamed.
func movedParameter(old, next []string) (breaks []Break) {
	for i, name := range old {
		j := slices.Index(next, name)
		if j < 0 || j == i || len(old) != len(next) || strings.Trim(name, "_") == "" {
			continue
		}

		breaks = []Break{{Text: fmt.Sprintf("now takes %s as argument %d, and not %d", name, j+1, i+1),
			IsSilent: slices.Contains(old, next[i]) && slices.Contains(next, old[j])}}
		if breaks[0].IsSilent {
			break
		}
	}
	return breaks
}

// comparison compares the parameters or the results of one method.
type comparison struct {
	old, next               *clientjson.Method
	isResult, isApproximate bool

	// place names the argument or the result that is being compared.
	place  string
	seen   map[[2]clientjson.Ref]bool
	breaks []Break
	// isUnreadable is set if a whole argument or result has another kind of JSON. A part of one may be left out.
	isUnreadable bool
}

func (c *comparison) run() []Break {
	noun, verb := "argument", "takes"
	if c.isResult {
		noun, verb = "result", "returns"
	}

	// A client that expects no result ignores any.
	before, now := len(c.old.Params), len(c.next.Params)
	if c.isResult && before == 0 {
		return nil
	}
	if before != now {
		return []Break{{Text: fmt.Sprintf("now %s %s, and not %d", verb, display.Count(uint64(now), noun), before)}}
	}

	c.seen = map[[2]clientjson.Ref]bool{}
	for i := range before {
		c.place = "its " + noun
		if before > 1 {
			c.place = fmt.Sprintf("%s %d", noun, i+1)
		}
		c.compare("", clientjson.Field{Shape: c.old.Params[i]}, clientjson.Field{Shape: c.next.Params[i]})
	}
	return c.breaks
}

// report adds a break of the value at path.
func (c *comparison) report(format, path string, args ...any) {
	where := c.place
	if path != "" {
		where = strings.TrimPrefix(path, ".") + " in " + c.place
	}
	c.breaks = append(c.breaks, Break{Text: fmt.Sprintf(format, append([]any{where}, args...)...)})
}

// reportSilent is report for a break that causes no error.
func (c *comparison) reportSilent(format, path string, args ...any) {
	c.report(format, path, args...)
	c.breaks[len(c.breaks)-1].IsSilent = true
}

func (c *comparison) compare(path string, oldField, nextField clientjson.Field) {
	oldRef, nextRef := c.old.Pointee(oldField.Shape), c.next.Pointee(nextField.Shape)
	old, next := c.old.Shape(oldRef), c.next.Shape(nextRef)
	before, now := formOf(old, oldField.Quoted), formOf(next, nextField.Quoted)

	writer, reader := before, now
	if c.isResult {
		writer, reader = now, before
	}
	switch {
	case reader.misreads(writer, c.isResult):
		c.reportSilent("changes %s from %s to %s", path, before, now)
		return
	case !reader.reads(writer):
		c.isUnreadable = c.isUnreadable || path == ""
		c.report("changes %s from %s to %s", path, before, now)
		return
	case !c.isResult && before == integer && now == integer && !includes(next.Range, old.Range):
		c.report("narrows %s from %s to %s", path, goName(old.Range), goName(next.Range))
		return
	case c.isResult && !c.isApproximate && before != unknown && now == unknown:
		c.report("now writes %s by a marshaler, which may change it from %s", path, before)
		return
	case !c.isResult && now == list && isShorter(next, old):
		c.reportSilent("keeps only %[2]d elements of %[1]s", path, next.Len)
		return
	case c.isResult && now == list && isShorter(old, next):
		c.reportSilent("may return more elements of %s than the %d that a client keeps", path, old.Len)
		return
	case before != now || c.seen[[2]clientjson.Ref{oldRef, nextRef}]:
		return
	}

	// A type is reported at its first path only. It may contain itself.
	if before == list || before == table || before == object {
		c.seen[[2]clientjson.Ref{oldRef, nextRef}] = true
		c.compareParts(path, old, next)
	}
}

// compareParts compares the contents of two lists, maps or objects.
func (c *comparison) compareParts(path string, old, next *clientjson.Shape) {
	if old.Kind == clientjson.Struct {
		c.compareFields(path, old.Fields, next.Fields)
		return
	}

	// A key is always written as a string, so a reader of strings takes any.
	if old.Kind == clientjson.Map {
		reader := c.next.Shape(next.Key)
		if c.isResult {
			reader = c.old.Shape(old.Key)
		}
		if reader.Kind != clientjson.String {
			c.compare(path+"[key]", clientjson.Field{Shape: old.Key}, clientjson.Field{Shape: next.Key})
		}
	}
	c.compare(path+"[]", clientjson.Field{Shape: old.Elem}, clientjson.Field{Shape: next.Elem})
}

// isShorter reports whether reader is an array that cannot hold all of the list written. The clients and modules of
// 0.11.0 discard the rest.
func isShorter(reader, written *clientjson.Shape) bool {
	return reader.Kind == clientjson.Array && (written.Kind == clientjson.Slice || written.Len > reader.Len)
}

func (c *comparison) compareFields(path string, old, next []clientjson.Field) {
	for _, f := range old {
		inner := path + "." + f.Name
		i := slices.IndexFunc(next, func(other clientjson.Field) bool { return other.Name == f.Name })
		if i < 0 {
			i = slices.IndexFunc(next, func(other clientjson.Field) bool { return c.passesFor(other.Name, f.Name) })
		}

		// A field that has kept its name in Go has only another tag.
		successor := ""
		j := slices.IndexFunc(next, func(other clientjson.Field) bool { return slices.Equal(other.Path, f.Path) })
		if j >= 0 {
			successor = ", which is now " + next[j].Name
		}

		switch {
		case i >= 0 && j >= 0 && i != j:
			c.reportSilent("gives another field the name of %s%s", inner, successor)
		case i >= 0:
			c.compare(inner, f, next[i])
		case c.isResult:
			c.reportSilent("no longer returns %s%s", inner, successor)
		default:
			c.report("refuses %s%s", inner, successor)
		}
	}
}

// passesFor reports whether a client does not notice the difference between two names.
func (c *comparison) passesFor(a, b string) bool {
	if c.isApproximate {
		return strings.EqualFold(strings.ReplaceAll(a, "_", ""), strings.ReplaceAll(b, "_", ""))
	}
	return !c.isResult && strings.EqualFold(a, b) // encoding/json reads a name in any case, but other clients do not
}

// includes reports whether the integer type wide has all values of narrow.
func includes(wide, narrow candid.Kind) bool {
	if isSigned(wide) == isSigned(narrow) {
		return wide.Bits() >= narrow.Bits()
	}
	return isSigned(wide) && wide.Bits() > narrow.Bits()
}

func isSigned(k candid.Kind) bool {
	return slices.Contains([]candid.Kind{candid.Int8, candid.Int16, candid.Int32, candid.Int64}, k)
}

func goName(k candid.Kind) string {
	if isSigned(k) {
		return fmt.Sprint("int", k.Bits())
	}
	return fmt.Sprint("uint", k.Bits())
}
