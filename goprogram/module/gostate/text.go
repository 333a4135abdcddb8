package gostate

import (
	"cmp"
	"fmt"
	"strings"
)

// formatter turns views into text: one line (this file), labelled items in order (items.go), or the nodes of Show.
type formatter struct {
	mem      *reader
	declared *declarationReader
	renames  *renameTable
	views    *viewer
	scalars  *scalarFormatter

	// inlining is the number of calls of inlineView that are in progress.
	inlining int
}

// impliedTypes are the types that a literal in an interface has without saying so.
var impliedTypes = map[string]bool{"bool": true, "int": true, "string": true}

// withType returns the text of a leaf or string. For a value in an interface it adds the type, as in uint16(7).
func withType(w view, text string) string {
	if !w.boxed || impliedTypes[w.typeName] || strings.HasPrefix(text, "<") {
		return text
	}
	return w.typeName + "(" + text + ")"
}

// inlineLimits bound a value that is written on one line.
type inlineLimits struct {
	// values bounds the number of values in the whole line.
	values int
	// items bounds the items of one list or map.
	items int
	// bytes bounds the bytes of one string.
	bytes uint64
	// from is the offset of the first byte of a string that is shown.
	from uint64
}

var (
	// keyLimits apply to a map's keys. They are generous, since a key is a part of paths and should be whole.
	keyLimits = inlineLimits{values: 256, items: 64, bytes: 1024}
	// changeLimits apply to the values in a Change.
	changeLimits = inlineLimits{values: 24, items: 6, bytes: 80}
)

// inliner writes a value on one line. The parts beyond its limits read as "…".
type inliner struct {
	format *formatter
	limits inlineLimits
	out    strings.Builder
	open   []identity // the enclosing objects, to detect cycles
}

// inline returns v as one line.
func (fm *formatter) inline(v value, limits inlineLimits) string {
	return fm.inlineView(fm.views.view(v), limits)
}

// inlineView is like inline for a view.
func (fm *formatter) inlineView(w view, limits inlineLimits) string {
	// A key can lead to its own map, whose keys would be written in turn.
	if fm.inlining >= maxInlining {
		return "…"
	}
	fm.inlining++
	defer func() { fm.inlining-- }()

	in := inliner{format: fm, limits: limits}
	in.write(w)
	return in.out.String()
}

// maxInlining bounds the nesting of keys within keys.
const maxInlining = 4

func (in *inliner) write(w view) {
	in.writeValue(w)
	if w.status != "" {
		in.out.WriteString(" (" + w.status + ")")
	}
}

// writeValue writes w without its status. Each value that it writes uses up one of limits.values.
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
		text, shown := in.format.scalars.stringText(w, in.limits.from, in.limits.bytes)
		if in.limits.from > 0 {
			text = "…" + text
		}
		if in.limits.from+shown < w.length {
			text += "… (" + in.format.scalars.summary(w.data, w.length) + ")"
		}
		in.out.WriteString(withType(w, text))
		return
	}

	// The remaining forms have items, which may lead back to an enclosing object.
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
	items, total, reason := in.format.items(w, 0, max(min(limit, in.limits.values), 0))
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
