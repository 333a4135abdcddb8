package gostate

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// stringText formats at most limit bytes of a string, from the byte at from on. shown is their number.
func (s *State) stringText(w view, from, limit uint64) (text string, shown uint64) {
	from = min(from, w.length)
	b := s.bytes(w.data+from, min(w.length-from, limit))

	// A cut within a character would show bytes that look invalid.
	whole := b
	if isCut := uint64(len(b)) < w.length-from; isCut {
		for i := 1; i < utf8.UTFMax && len(whole) > 1 && !utf8.Valid(whole); i++ {
			whole = whole[:len(whole)-1]
		}
	}
	if utf8.Valid(whole) {
		b = whole
	}

	isControl := func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	if w.isBytes && (!utf8.Valid(b) || strings.ContainsFunc(string(b), isControl)) {
		return "0x" + hex.EncodeToString(b), uint64(len(b))
	}
	return strconv.Quote(string(b)), uint64(len(b))
}

// digest returns the SHA-256 of n bytes.
func (s *State) digest(at, n uint64) (sum [sha256.Size]byte) {
	h := sha256.New()
	s.chunks(at, n, func(chunk []byte) { h.Write(chunk) })
	h.Sum(sum[:0])
	return sum
}

// summary describes bytes that are too many to show, so that different ones read differently.
func (s *State) summary(at, n uint64) string {
	sum := s.digest(at, n)
	return fmt.Sprintf("%d bytes, hash %x", n, sum[:8])
}

// impliedTypes are the types that a literal in an interface has without saying so.
var impliedTypes = map[string]bool{"bool": true, "int": true, "string": true}

// withType returns the text of a leaf or string, with its type if only the value tells that.
func withType(w view, text string) string {
	if !w.boxed || impliedTypes[w.typeName] || strings.HasPrefix(text, "<") {
		return text
	}
	return w.typeName + "(" + text + ")"
}

// inlineLimits bound a value that is written on one line.
type inlineLimits struct {
	values int    // in all
	items  int    // of one list or table
	bytes  uint64 // of one string
	from   uint64 // the first byte of a string that is shown
}

var (
	// keyLimits are those of a map's keys, which must nearly always be whole: they are part of paths.
	keyLimits = inlineLimits{values: 256, items: 64, bytes: 1024}
	// changeLimits are those of the values in a Change.
	changeLimits = inlineLimits{values: 24, items: 6, bytes: 80}
)

// inliner writes a value on one line. What exceeds its limits reads as "…".
type inliner struct {
	*State
	limits inlineLimits
	out    strings.Builder
	open   []identity // the objects that are being written
}

// inline returns v as one line.
func (s *State) inline(v value, limits inlineLimits) string { return s.inlineView(s.view(v), limits) }

func (s *State) inlineView(w view, limits inlineLimits) string {
	// A key can lead to its own map, whose keys would be written in turn.
	if s.inlining >= maxInlining {
		return "…"
	}
	s.inlining++
	defer func() { s.inlining-- }()

	in := inliner{State: s, limits: limits}
	in.write(w)
	return in.out.String()
}

// maxInlining bounds the nesting of keys within keys.
const maxInlining = 4

func (in *inliner) write(w view) {
	in.writeValue(w)
	if w.state != "" {
		in.out.WriteString(" (" + w.state + ")")
	}
}

func (in *inliner) writeValue(w view) {
	in.limits.values--
	if w.familiar != "" {
		in.out.WriteString(withType(w, w.familiar))
		return
	}

	switch w.form {
	case hiddenForm:
		in.out.WriteString(cmp.Or(w.text, "{}"))
		return
	case leafForm:
		in.out.WriteString(withType(w, w.text))
		return
	case stringForm:
		text, shown := in.stringText(w, in.limits.from, in.limits.bytes)
		if in.limits.from > 0 {
			text = "…" + text
		}
		if in.limits.from+shown < w.length {
			text += "… (" + in.summary(w.data, w.length) + ")"
		}
		in.out.WriteString(withType(w, text))
		return
	}

	for _, id := range in.open {
		if id == w.identity && id != (identity{}) {
			in.out.WriteString("<cycle>")
			return
		}
	}
	in.open = append(in.open, w.identity)
	defer func() { in.open = in.open[:len(in.open)-1] }()

	limit := in.limits.items
	if w.form == recordForm {
		limit = len(w.fields)
	}
	items, total, reason := in.items(w, 0, max(min(limit, in.limits.values), 0))
	if reason != "" {
		in.write(unreadableLeaf(reason))
		return
	}

	if w.boxed {
		in.out.WriteString(w.typeName)
	}
	brackets := bracketsOf(w.form)
	in.out.WriteByte(brackets[0])
	written := 0
	for _, item := range items {
		if in.limits.values <= 0 {
			break
		}
		if written > 0 {
			in.out.WriteString(", ")
		}
		if w.form != listForm {
			in.out.WriteString(item.label + ": ")
		}
		in.write(item.view)
		written++
	}
	if written < total {
		if written > 0 {
			in.out.WriteString(", ")
		}
		fmt.Fprintf(&in.out, "… %d more", total-written)
	}
	in.out.WriteByte(brackets[1])
}

func bracketsOf(f form) string {
	if f == listForm {
		return "[]"
	}
	return "{}"
}
