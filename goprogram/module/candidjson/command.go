package candidjson

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// ForCommand returns the JSON array that a module reads, for the arguments that a user has given to a command. Unlike a
// client, a user may write a time.Duration as "1m30s". All other bytes stay, since only the module knows their meaning.
func ForCommand(text string, types []*candid.Type) ([]byte, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		text = "[]"
	}
	d, root, err := parse(text)
	if err != nil {
		return nil, err
	}
	args, err := d.arguments(root, len(types))
	if err != nil {
		return nil, err
	}

	r := durationRewriter{document: d}
	for i, arg := range args {
		r.value(arg, types[i])
	}
	rewritten := append(r.out, text[r.copied:]...)
	if d.first(root) != '[' {
		rewritten = slices.Concat([]byte("["), rewritten, []byte("]"))
	}
	return rewritten, nil
}

// durationRewriter copies a document with nanoseconds in place of each duration that is a string.
type durationRewriter struct {
	*document
	// out has the result for the text before the offset copied.
	out    []byte
	copied int32
}

func (r *durationRewriter) value(p position, t *candid.Type) {
	// The limit is for a pointer that points to itself.
	t = t.Resolved()
	for i := 0; i < maxDepth && t.Kind == candid.Opt; i++ {
		t = t.Elem.Resolved()
	}

	switch first := r.first(p); {
	case t.HasGoUnmarshaler() || clientjson.IsValue(t):
	case first == '"' && isDuration(t):
		r.duration(p)
	case first == '[' && t.Kind == candid.Vec:
		for item := range r.children(p) {
			r.value(item, t.Elem)
		}
	case first == '{':
		members := r.members(p)
		slices.SortFunc(members, func(a, b member) int { return int(a.value.at - b.value.at) })
		for _, m := range members {
			if inner := memberType(t, m.key); inner != nil {
				r.value(m.value, inner)
			}
		}
	}
}

func (r *durationRewriter) duration(p position) {
	d, err := time.ParseDuration(r.string(p))
	if err != nil || isQuotedInteger(r.string(p)) { // the module refuses it, or the field has the option "string"
		return
	}
	r.out = strconv.AppendInt(append(r.out, r.text[r.copied:p.at]...), int64(d), 10)
	r.copied = r.end(p).at
}

func isQuotedInteger(s string) bool {
	_, err := strconv.ParseInt(s, 10, 64)
	return err == nil
}

func isDuration(t *candid.Type) bool { return t.IsGoTime() && len(t.Fields) == 1 }

// memberType returns the type of a member of an object that stands for a value of t, or nil. An interface does not show
// which structs are embedded, so a name that t lacks is looked up in the structs within it, level by level.
func memberType(t *candid.Type, name string) *candid.Type {
	if isMap(t) {
		return t.Elem.Resolved().Fields[1].Type
	}

	structs := []*candid.Type{t}
	for i := 0; i < len(structs); i++ {
		s := structs[i]
		if at := fieldIndex(s, name); at >= 0 {
			return s.Fields[at].Type
		}
		for _, f := range s.Fields {
			inner := f.Type.Resolved()
			if inner.Kind == candid.Opt {
				inner = inner.Elem.Resolved()
			}
			if inner.Kind == candid.Record && !slices.Contains(structs, inner) {
				structs = append(structs, inner)
			}
		}
	}
	return nil
}

// HasOnlyScalars reports whether text is valid arguments without objects, inner arrays and strings that are not UTF-8.
// For types without an unmarshaler, Encode then gives the values of encoding/json.
func HasOnlyScalars(text string) bool {
	d, root, err := parse(text)
	if err != nil || strings.Contains(strings.ToLower(text), `\udc`) {
		return false
	}
	return len(d.extents) == 0 || (len(d.extents) == 1 && d.first(root) == '[')
}
