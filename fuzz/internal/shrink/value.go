package shrink

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// simplifyValues makes arguments smaller. A value is first changed wherever it occurs, since steps often depend on
// equal values, and then in one place.
func (s *shrinker) simplifyValues() {
	for i := 0; i < len(s.steps) && !s.exhausted(); i++ {
		if s.steps[i].Action != sequence.Call || s.isPrescribed(&s.steps[i]) {
			continue
		}
		if s.isJSON(&s.steps[i]) {
			s.simplifyJSON(i)
			continue
		}
		if _, err := candid.Parts(nil, s.steps[i].Arg); err != nil {
			s.simplifyRaw(i)
			continue
		}

		// Simplify each part of the Candid argument. The parts are looked up again each time, since a change may remove
		// some.
		s.restoreOmitted(i)
		for n := 0; !s.exhausted(); n++ {
			at := location{s, s.steps[min(i, len(s.steps)-1)].Label, n}
			if _, _, found := at.find(); !found {
				break
			}
			at.simplify(true)
			at.simplify(false)
		}
	}
}

// restoreOmitted tries to give the argument of step i the fields that it omits. The generator sometimes leaves out
// empty lists, which the program then gets as nil. Such an argument can be saved only in hexadecimal, so the complete
// one reads better. If the failure needs the nil, the argument stays as it is.
func (s *shrinker) restoreOmitted(i int) {
	call := &s.steps[i]
	a := s.target.App(call.Canister)
	if a == nil || !a.IsGoPackage() || a.Last.ByName[call.Method] == nil {
		return
	}
	if whole := calltext.RestoreOmitted(call.Arg, a.Last.ByName[call.Method].Types); whole != nil {
		s.tryEdit(func(steps []sequence.Step) { steps[i].Arg = whole })
	}
}

// isPrescribed reports whether the user prescribes the arguments of a call's method (Config.Calls), so that shrinking
// must not change them.
func (s *shrinker) isPrescribed(call *sequence.Step) bool {
	m := s.method(call)
	return m != nil && len(m.Args) > 0
}

// method returns the method that a step calls in the version under test, or nil.
func (s *shrinker) method(call *sequence.Step) *runner.Method {
	if a := s.target.App(call.Canister); a != nil && call.Action == sequence.Call {
		return a.Last.ByName[call.Method]
	}
	return nil
}

// simplifyRaw shrinks the argument of step i, which is not Candid: it truncates the argument, and then tries to lower
// each of its first 32 bytes to 0 or 1.
func (s *shrinker) simplifyRaw(i int) {
	label, arg := s.steps[i].Label, s.steps[i].Arg
	try := func(candidate []byte) bool {
		changed := s.tryEdit(func(steps []sequence.Step) {
			if j := slices.IndexFunc(steps, func(st sequence.Step) bool { return st.Label == label }); j >= 0 {
				steps[j].Arg = candidate
			}
		})
		if changed {
			arg = candidate
		}
		return changed
	}

	bisect(int64(len(arg)), func(n int64) bool { return try(arg[:n]) })
	for j := min(len(arg), 32) - 1; j >= 0; j-- {
		for _, b := range []byte{0, 1} {
			if arg[j] <= b || try(slices.Concat(arg[:j], []byte{b}, arg[j+1:])) {
				break
			}
		}
	}
}

// location identifies one Candid value in the sequence being shrunk: the n-th part (see candid.Parts) of the argument
// of the step with the given label. It stays valid when that value is replaced.
type location struct {
	s        *shrinker
	label, n int
}

// find returns the index of the step that l refers to, and the parts of its argument. found is false if the step or the
// value no longer exists.
func (l location) find() (index int, parts []candid.Part, found bool) {
	index = slices.IndexFunc(l.s.steps, func(st sequence.Step) bool { return st.Label == l.label })
	if index < 0 {
		return 0, nil, false
	}
	parts, err := candid.Parts(nil, l.s.steps[index].Arg)
	return index, parts, err == nil && l.n < len(parts)
}

// set tries to replace the value at l by encoded. If the changed sequence still fails, set keeps it and returns true.
// If everywhere is true, all equal values in all steps are replaced too.
func (l location) set(encoded []byte, everywhere bool) bool {
	index, parts, found := l.find()
	return found && l.s.tryEdit(func(steps []sequence.Step) {
		p, arg := parts[l.n], steps[index].Arg
		if !everywhere {
			steps[index].Arg = slices.Concat(arg[:p.Start], encoded, arg[p.End:])
			return
		}
		for i := range steps {
			if !l.s.isPrescribed(&steps[i]) {
				steps[i].Arg = replaceValues(steps[i].Arg, p.Type, arg[p.Start:p.End], encoded)
			}
		}
	})
}

// simplify tries simpler values at l, according to the type there. everywhere is as in set. The fields inside a time or
// a duration are skipped, since the whole value is simplified.
func (l location) simplify(everywhere bool) {
	index, parts, found := l.find()
	if !found || value.IsInTime(parts, l.n) {
		return
	}
	p := parts[l.n]
	encoded := l.s.steps[index].Arg[p.Start:p.End]
	set := func(candidate []byte) bool { return l.set(candidate, everywhere) }
	switch c := value.ClassOf(p.Type); {
	case c == value.Integer:
		simplifyInteger(candid.Integer(p.Type.Kind, encoded), func(n *big.Int) bool {
			return set(candid.AppendInteger(nil, p.Type.Kind, n))
		})
	case c == value.Text || c == value.Blob:
		simplifyBytes(value.Contents(c, encoded), func(b []byte) bool {
			return (c == value.Blob || utf8.Valid(b)) && set(value.AppendContents(nil, c, b))
		})
	case c == value.Duration:
		value.SimplifyDuration(value.DecodeDuration(encoded), func(d time.Duration) bool {
			return set(value.AppendDuration(nil, d))
		})
	case c == value.Time:
		value.SimplifyTime(value.DecodeTime(encoded), func(t time.Time) bool { return set(value.AppendTime(nil, t)) })
	case everywhere: // the remaining types are simplified only in one place
	case p.Type.Kind == candid.Opt || p.Type.Kind == candid.Bool:
		set([]byte{0}) // nil or false
	case p.Type.Kind == candid.Vec:
		l.simplifyList()
	}
}

// simplifyInteger calls try with integers that are closer to 0 than n. try reports whether the sequence still fails,
// and then keeps the value.
func simplifyInteger(n *big.Int, try func(*big.Int) bool) {
	for _, small := range []int64{0, 1, 2} {
		if n.CmpAbs(big.NewInt(small)) <= 0 && n.Sign() >= 0 || try(big.NewInt(small)) {
			return
		}
	}

	// Most large values are either needed exactly, or only have to be large. So first find the least power of two that
	// fails, and bisect below the result only if its predecessor fails too.
	sign, size := big.NewInt(int64(n.Sign())), new(big.Int).Abs(n)
	signed := func(m *big.Int) bool { return try(new(big.Int).Mul(m, sign)) }
	bisect(int64(size.BitLen()), func(bits int64) bool {
		smaller := value.Power(uint(bits))
		if smaller.Cmp(size) >= 0 || !signed(smaller) {
			return false
		}
		size = smaller
		return true
	})
	if size.IsInt64() && size.Int64() > 0 && signed(big.NewInt(size.Int64()-1)) {
		bisect(size.Int64()-1, func(m int64) bool { return signed(big.NewInt(m)) })
	}
}

// simplifyBytes is like simplifyInteger for a string or a blob. It tries "", "a" and "b", and then the prefixes of b.
func simplifyBytes(b []byte, try func([]byte) bool) {
	for _, small := range []string{"", "a", "b"} {
		if string(b) == small || len(b) > 0 && try([]byte(small)) {
			return
		}
	}
	bisect(int64(len(b)), func(n int64) bool { return try(b[:n]) })
}

// simplifyList tries to shorten the vector at l: it truncates it, and then removes single elements among the first 16.
func (l location) simplifyList() {
	// keep tries the vector with only the wanted elements. count is its length before that.
	keep := func(wanted func(i int) bool) (count int, changed bool) {
		index, parts, found := l.find()
		var items []byte
		kept := 0
		for _, p := range parts {
			if found && p.Parent == l.n {
				if count++; wanted(count - 1) {
					items, kept = append(items, l.s.steps[index].Arg[p.Start:p.End]...), kept+1
				}
			}
		}
		return count, kept < count && l.set(append(binary.AppendUvarint(nil, uint64(kept)), items...), false)
	}

	count, _ := keep(func(int) bool { return true })
	bisect(int64(count), func(n int64) bool {
		_, changed := keep(func(i int) bool { return i < int(n) })
		return changed
	})
	for gone := min(count, 16) - 1; gone >= 0; gone-- {
		keep(func(i int) bool { return i != gone })
	}
}

// replaceValues returns message with each value that equals old changed to replacement. old and replacement are encoded
// as type t. If t is an integer type, equal integers of other types are replaced too.
func replaceValues(message []byte, t *candid.Type, old, replacement []byte) []byte {
	if value.ClassOf(t) != value.Integer {
		return replaceParts(message, value.ClassOf(t), old, replacement)
	}
	from, to := candid.Integer(t.Kind, old), candid.Integer(t.Kind, replacement)
	return value.Rewrite(message, func(p candid.Part, encoded []byte) []byte {
		if k := p.Type.Kind; k.IsInteger() && candid.Integer(k, encoded).Cmp(from) == 0 {
			return candid.AppendInteger(nil, k, to)
		}
		return nil
	})
}

// replaceParts returns message with each value of class c whose encoding is old changed to replacement.
func replaceParts(message []byte, c value.Class, old, replacement []byte) []byte {
	if !bytes.Contains(message, old) {
		return message
	}
	return value.Rewrite(message, func(p candid.Part, encoded []byte) []byte {
		if value.ClassOf(p.Type) == c && bytes.Equal(encoded, old) {
			return replacement
		}
		return nil
	})
}
