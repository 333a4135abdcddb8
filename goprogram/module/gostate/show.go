package gostate

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Options bound Show and Compare, and say how values read. A zero field means its default.
type Options struct {
	// Values bounds the nodes of Show, or the changes of Compare. The default is 1,000.
	Values int
	// Steps bounds the work, in reads of about a word. The default allows for some ten million entries, and takes up
	// to a minute.
	Steps int64
	// Day makes the times of that day in UTC read without their date.
	Day time.Time
	// Familiar makes enums, decimals, UUIDs and network addresses read in their usual notation. It is for people: the
	// values in JSON are those without it.
	Familiar bool
	// ByField prepares Changes.Groups. Each group then has its first changes in the list, even beyond Values.
	ByField bool
	// KeepPages fetches each page once, and keeps it until the State's next operation. Otherwise 32 MiB are cached, and
	// in a larger state nearly every pointer costs a fetch, since a map's entries are not visited by address.
	KeepPages bool
	// Progress, unless it is nil, is called at intervals with the number of values that a comparison has visited.
	Progress func(values uint64)
}

const (
	defaultValues = 1000
	defaultSteps  = 2_000_000_000
)

// These limits of Show apply to each node. The value that the path names shows more items and bytes than the inner
// values do.
const (
	shownItems, shownInnerItems = 100, 20
	shownBytes, shownInnerBytes = 4096, 200
	shownDepth                  = 16
)

// Node is a value of a state, with as much of its contents as the limits allow.
type Node struct {
	Path string `json:"path"`
	Type string `json:"type"`
	// Kind is "struct", "list" or "map" for a value with children, and otherwise "value".
	Kind string `json:"kind"`
	// Value is the text of a value without children, mostly as Go would write it.
	Value string `json:"value,omitempty"`
	// State is "closed" for such a channel.
	State string `json:"state,omitempty"`
	// SameAs replaces the children of an object that is shown at another path.
	SameAs   *string `json:"same_as,omitempty"`
	Children []*Node `json:"children,omitempty"`
	// More counts the children or bytes that are left out.
	More uint64 `json:"more,omitempty"`
	// MorePath is the path at which Show continues with them.
	MorePath string `json:"more_path,omitempty"`

	// label is the node's field name, index or key in its parent.
	label string
	// view is the node's value. Once the node is expanded, only its form and type remain.
	view view
	// from is the position of the first child or byte that is shown.
	from int
	// depth is the number of steps from the value that the path names.
	depth int
}

// Show returns the value at a path; "" is the whole state. A path that names nothing is a *PathError.
func (s *State) Show(path string, o Options) (root *Node, err error) {
	parsed, err := parsePath(path)
	if err != nil {
		return nil, err
	}

	s.begin(o)
	failed := catchFailure(func() {
		root = &Node{from: parsed.from}
		if root.view, root.Path, err = s.finder.find(s.root, parsed.labels); err == nil {
			s.format.expandAll(root, s.options.Values)
		}
	})
	if err = cmp.Or(failed, err); err != nil {
		return nil, err
	}
	return root, nil
}

// expandAll fills in root, and gives it at most limit descendants. It goes breadth first. A large first field then
// cannot use up the limit before the others appear, and a shared object is shown at its shortest path.
func (fm *formatter) expandAll(root *Node, limit int) {
	left := limit
	shownAt := map[identity]string{}

	for queue := []*Node{root}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		w := n.view
		n.view = view{form: w.form, typeName: w.typeName, boxed: w.boxed}
		n.Type, n.Kind, n.State = w.typeName, kindNames[w.form], w.status

		path, isShown := shownAt[w.identity]
		switch {
		case w.familiar != "" && n.from == 0:
			n.Kind, n.Value = "value", fm.inlineView(w, changeLimits)
		case w.form == stringForm:
			fm.expandString(n, w)
		case n.Kind == "value":
			n.Value = fm.inlineView(w, changeLimits)
		case isShown:
			n.SameAs = &path
		default:
			fm.expandChildren(n, w, left)
			if w.identity != (identity{}) && len(n.Children) > 0 {
				shownAt[w.identity] = n.Path
			}
			left -= len(n.Children)
			queue = append(queue, n.Children...)
		}
	}
}

var kindNames = map[form]string{leafForm: "value", stringForm: "value", hiddenForm: "value", recordForm: "struct",
	listForm: "list", mapForm: "map"}

// expandString gives n the text of a string, or as much of it as is shown.
func (fm *formatter) expandString(n *Node, w view) {
	limit := uint64(shownInnerBytes)
	if n.depth == 0 {
		limit = shownBytes
	}
	text, shown := fm.scalars.stringText(w, uint64(n.from), limit)
	n.Value = withType(w, text)

	if next := uint64(n.from) + shown; next < w.length {
		n.More, n.MorePath = w.length-next, fmt.Sprintf("%s[%d:]", n.Path, next)
	}
}

// expandChildren gives n at most left children.
func (fm *formatter) expandChildren(n *Node, w view, left int) {
	limit := shownInnerItems
	switch {
	case n.depth >= shownDepth:
		limit = 0
	case w.form == recordForm && n.depth > 0 && shownFields(w) > left: // a struct with missing fields would mislead
		limit = 0
	case w.form == recordForm:
		limit = len(w.fields)
	case n.depth == 0:
		limit = shownItems
	}

	items, total, reason := fm.items(w, n.from, min(limit, left))
	if reason != "" {
		n.Kind, n.Value, n.view.form = "value", unreadableLeaf(reason).text, leafForm
		return
	}
	for _, item := range items {
		n.Children = append(n.Children, &Node{Path: join(n.Path, step(w.form, item.label)), label: item.label,
			view: item.view, depth: n.depth + 1})
	}

	if next := n.from + len(items); next < total {
		n.More, n.MorePath = uint64(total-next), n.Path
		if next > 0 {
			n.MorePath = fmt.Sprintf("%s[%d:]", n.Path, next)
		}
	}
}

func shownFields(record view) (n int) {
	for _, f := range record.fields {
		if !isHidden(f.t) {
			n++
		}
	}
	return n
}

// lineWidth is the length up to which a value with children is written on one line.
const lineWidth = 100

// Lines returns the node as lines of the form "path = value". more returns the advice for a path that shows what was
// left out.
func (n *Node) Lines(more func(path string) string) (lines []string) {
	name := cmp.Or(n.Path, "state")
	if n.from > 0 {
		name = fmt.Sprintf("%s[%d:]", n.Path, n.from)
	}

	// The state's own fields always get a line each.
	text, whole := n.oneLine(lineWidth - len(name))
	splits := len(n.Children) > 0 && (!whole || n.Path == "" || n.from > 0)
	switch {
	case splits:
		if n.view.boxed {
			lines = append(lines, name+" is a "+n.Type)
		}
		if n.State != "" {
			lines = append(lines, name+" is "+n.State)
		}
		for _, child := range n.Children {
			lines = append(lines, child.Lines(more)...)
		}
	case n.More == 0 || n.Kind == "value":
		lines = append(lines, name+" = "+text)
	}

	if n.More > 0 {
		unit := map[string]string{"value": "bytes", "struct": "fields", "list": "elements", "map": "entries"}[n.Kind]
		if len(n.Children) > 0 || n.Kind == "value" {
			unit = "more " + unit
		}
		lines = append(lines, fmt.Sprintf("%s: %d %s (%s)", cmp.Or(n.Path, "state"), n.More, unit, more(n.MorePath)))
	}
	return lines
}

// oneLine returns the node's value on one line. whole is false if it has children and exceeds width, or lacks parts.
func (n *Node) oneLine(width int) (text string, whole bool) {
	switch {
	case n.SameAs != nil:
		return "<same as " + nameOf(*n.SameAs) + ">", true
	case n.Kind == "value":
		return n.Value, n.More == 0
	case n.More > 0:
		return "", false
	}

	var parts []string
	for _, child := range n.Children {
		part, whole := child.oneLine(width)
		if n.Kind != "list" {
			part = child.label + ": " + part
		}
		if width -= len(part) + len(", "); !whole || width < 0 {
			return "", false
		}
		parts = append(parts, part)
	}

	brackets := bracketsOf(n.view.form)
	text = brackets[:1] + strings.Join(parts, ", ") + brackets[1:]
	if n.view.boxed {
		text = n.Type + text
	}
	if n.State != "" {
		text += " (" + n.State + ")"
	}
	return text, true
}
