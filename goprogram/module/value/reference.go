package value

import (
	"bytes"
	"math/big"
	"math/bits"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Reference says that a value in a call's argument came from an earlier reply. A random ID changes whenever an earlier
// step or the program does, so the call must take it from that reply again.
//
// It names the value, and not its place. So code that edits an argument need not know of references: one whose value
// is gone has no effect.
type Reference struct {
	// Value is what the argument has now.
	Value Scalar
	// Of is the label of the step that replied, and Path the place in its reply.
	Of   int
	Path Path
}

// Equal reports whether two references are the same.
func (r Reference) Equal(other Reference) bool {
	return r.Value == other.Value && r.Of == other.Of && slices.Equal(r.Path, other.Path)
}

// inJSON begins the path of a value in Call.Decoded.
var inJSON = candid.Hash(InJSONName)

// InJSONName is the first part of such a path in a text.
const InJSONName = "json"

// IsInJSON reports whether the path leads into JSON within a reply.
func (path Path) IsInJSON() bool { return len(path) > 0 && path[0] == inJSON }

// Resolve returns arg with the values that the references have after the calls. A value stays if its step is gone or has
// failed, if the reply lacks the place, or if the new value does not fit.
func (c Cache) Resolve(calls *Call, arg []byte, references []Reference) []byte {
	now := map[Scalar]Scalar{}
	for _, r := range references {
		if s, found := c.lookUp(calls, r); found && s != r.Value && s.IsInteger == r.Value.IsInteger {
			now[r.Value] = s
		}
	}
	if len(now) == 0 {
		return arg
	}
	return c.Replace(arg, now)
}

// Replace returns an argument in Candid or JSON with other values. A value stays if its replacement does not fit.
func (c Cache) Replace(arg []byte, now map[Scalar]Scalar) []byte {
	if codec.IsJSON(arg) {
		return ReplaceInJSON(arg, now)
	}

	out := Splicer{Message: arg}
	parts := c.Decode(arg).Parts
	for i, p := range parts {
		old, isScalar := ScalarOf(arg, parts, i)
		if s, changes := now[old]; isScalar && changes && s.Encoded(p.Type) != nil {
			out.Replace(p.Start, p.End, s.Encoded(p.Type))
		}
	}
	return out.Result()
}

// Resolves reports whether Resolve finds a value that fits for each of the references.
func (c Cache) Resolves(calls *Call, arg []byte, references []Reference) bool {
	for _, r := range references {
		s, found := c.lookUp(calls, r)
		if !found || s.IsInteger != r.Value.IsInteger {
			return false
		}

		mustChange := s != r.Value && c.index(InCandid(arg), r.Value) >= 0
		if mustChange && bytes.Equal(c.Resolve(calls, arg, []Reference{r}), arg) {
			return false
		}
	}
	return true
}

func (c Cache) lookUp(calls *Call, r Reference) (_ Scalar, found bool) {
	for calls != nil && calls.Label != r.Of {
		calls = calls.Older
	}
	if calls == nil {
		return Scalar{}, false
	}

	reply, path := calls.Reply, r.Path
	if path.IsInJSON() {
		reply, path = calls.Decoded, path[1:]
	}
	parts := c.Decode(reply).Parts
	if i := path.Find(reply, parts); i >= 0 {
		return ScalarOf(reply, parts, i)
	}
	return Scalar{}, false
}

// Encoded returns s as a value of type t, or nil if it does not fit.
func (s Scalar) Encoded(t *candid.Type) []byte {
	if !s.IsInteger {
		if t.Kind == candid.Text && !utf8.ValidString(s.Text) {
			return nil
		}
		return AppendContents(nil, Text, []byte(s.Text))
	}

	n, _ := new(big.Int).SetString(s.Text, 10)
	if encoded := candid.AppendInteger(nil, t.Kind, n); candid.Integer(t.Kind, encoded).Cmp(n) == 0 {
		return encoded
	}
	return nil
}

// bindReach is the number of calls that Bind looks back.
const bindReach = 1024

// Bind returns a reference for each value in arg that the program has issued in one of the calls: a reply had it before
// any argument did, and it looks like an ID. constants are texts that the program has in its source.
func (c Cache) Bind(calls *Call, arg []byte, constants []string) (references []Reference) {
	if calls == nil {
		return nil
	}

	arg = InCandid(arg)
	parts := c.Decode(arg).Parts
	for i, p := range parts {
		// Most integers are small, and converting them would cost more than all the rest.
		encoded := arg[p.Start:p.End]
		if p.Type.Kind.IsInteger() && len(bytes.TrimRight(encoded, "\x00")) < leastIDBits/8 {
			continue
		}
		s, ok := ScalarOf(arg, parts, i)
		known := func(r Reference) bool { return r.Value == s }
		if !ok || !s.looksIssued() || slices.ContainsFunc(references, known) || slices.Contains(constants, s.Text) {
			continue
		}

		if r, found := c.origin(calls, s, encoded); found {
			references = append(references, r)
		}
	}
	return references
}

// origin returns the reference to the oldest reply that has s, unless an argument had it first.
func (c Cache) origin(calls *Call, s Scalar, encoded []byte) (_ Reference, found bool) {
	// A message that has s contains these bytes, whatever the type.
	mark := []byte(s.Text)
	if s.IsInteger {
		mark = encoded[:leastIDBits/8]
	}

	var oldest *Call
	for n := 0; calls != nil && n < bindReach; calls, n = calls.Older, n+1 {
		if bytes.Contains(calls.Arg, mark) || bytes.Contains(calls.Reply, mark) || bytes.Contains(calls.Decoded, mark) {
			if c.index(calls.Arg, s) >= 0 {
				oldest = nil
			} else if c.index(calls.Reply, s) >= 0 || c.index(calls.Decoded, s) >= 0 {
				oldest = calls
			}
		}
	}
	if oldest == nil {
		return Reference{}, false
	}

	r, reply := Reference{Value: s, Of: oldest.Label}, oldest.Reply
	if c.index(reply, s) < 0 {
		r.Path, reply = Path{inJSON}, oldest.Decoded
	}
	r.Path = append(r.Path, PathOf(reply, c.Decode(reply).Parts, c.index(reply, s))...)
	return r, true
}

// index returns the first part of a message that is s, or -1.
func (c Cache) index(message []byte, s Scalar) int {
	parts := c.Decode(message).Parts
	for i, p := range parts {
		if p.Type.Kind.IsInteger() != s.IsInteger || !s.IsInteger && p.End-p.Start <= len(s.Text) {
			continue
		}
		if other, ok := ScalarOf(message, parts, i); ok && other == s {
			return i
		}
	}
	return -1
}

// An integer that looks issued has leastIDBits or more. A text has from leastIDBytes to mostIDBytes, or is a short name
// with a number.
const (
	leastIDBits               = 24
	leastIDBytes, mostIDBytes = 6, 1024
)

// looksIssued reports whether s is unlikely to equal a value in a reply by chance.
func (s Scalar) looksIssued() bool {
	if s.IsInteger {
		n, _ := new(big.Int).SetString(s.Text, 10)
		ones := bits.OnesCount64(n.Abs(n).Uint64())
		nearPower := ones <= 2 || ones >= n.BitLen()-2
		return n.BitLen() >= leastIDBits && !nearPower && !strings.HasSuffix(s.Text, "000")
	}

	numbered := strings.ContainsFunc(s.Text, unicode.IsLetter) && strings.ContainsFunc(s.Text, unicode.IsDigit)
	return (numbered || len(s.Text) >= leastIDBytes) && len(s.Text) <= mostIDBytes
}
