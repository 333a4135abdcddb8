package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// twinViewer returns views for a comparison of twins. They omit the fields that may differ between correct replicas. If
// the first pass finds any change, a second pass (rules.elementsOnly) shows whether data differs, or only layout. There
// the views also omit layout (layout.go), so that a heap, a tree or a skip list reads as its elements.
type twinViewer struct {
	mem        *reader
	types      *typeReader
	containers *containerReader
	shapes     *shapeClassifier
	views      *viewer
	scalars    *scalarFormatter
	format     *formatter

	// rules are the rules of the running comparison of twins, and nil during any other operation.
	rules *twinRules
}

// twinView returns the view of a value that is neither well known, nor a pointer or an interface.
func (tv *twinViewer) twinView(v value) view {
	if w, ok := tv.containerView(v); ok {
		return w
	}

	w := tv.views.plainView(v)
	w.plainType = v.t
	if w.form != recordForm {
		return w
	}

	if h := tv.shapes.shapeOf(v.t).heapField; h != nil {
		tv.exposeHeap(w.fields, h)
	}
	w.fields = slices.DeleteFunc(w.fields, func(f namedValue) bool {
		return (!tv.rules.WithLocal && tv.shapes.isLocal(v.t, f.name)) || isBookkeeping(v.t, f.name) ||
			slices.Contains(tv.rules.Ignored, Member{v.t.at, f.name})
	})
	if tv.rules.elementsOnly {
		tv.removeLayout(v, &w)
	}
	return w
}

// containerView returns the view of a heap, a binary tree or a random number generator without its layout. ok is false
// for other values, and in the first pass, which only records the heaps.
func (tv *twinViewer) containerView(v value) (w view, ok bool) {
	shape := tv.shapes.shapeOf(v.t)
	if shape.heap {
		tv.noteHeap(v)
	}

	switch {
	case !tv.rules.elementsOnly:
	case shape.heap, tv.rules.Unordered && v.t.kind == reflect.Slice:
		return tv.sortedView(v), true
	case shape.node != nil:
		return tv.treeView(v, shape.node), true
	case shape.generator:
		return view{form: hiddenForm}, true
	}
	return view{}, false
}

// removeLayout removes the fields that are layout from w, the view of the struct v. A skip list's tower, which has a
// node's link for each level, becomes its lowest link. A number such as a node's height may be layout or data. It
// stays, and w.derived lists the formulas that compute its value from the container, such as 1 + the height of the
// taller child. The comparison skips the number if one formula fits in both twins.
func (tv *twinViewer) removeLayout(v value, w *view) {
	shape := tv.shapes.shapeOf(v.t)
	if shape.bTree != nil {
		w.bTree = v
	}

	kept := w.fields[:0]
	for _, f := range w.fields {
		role := tv.shapes.roleOf(v.t, f.name)
		isIndex := role == indexRole && shape.inHeap
		isCandidate := isIndex || role == levelRole || role == balanceRole

		switch {
		case role == layoutRole, isIndex && !shape.own, role == bucketRole && tv.rules.Rehashed:
			// These are surely layout, and are dropped: a library's bookkeeping, the heap index in a library's struct,
			// and the buckets of hash tables with different seeds.
		case isCandidate && tv.views.matching: // dropped too, since corresponding elements must have equal texts
		case isCandidate:
			// A heap index, a level or a balance stays, since the decision needs both twins.
			if w.derived == nil {
				w.derived = map[string]formulas{}
			}
			w.derived[f.name] = tv.derivation(v, f, role)
			kept = append(kept, f)
		case role == towerRole:
			kept = append(kept, namedValue{f.name, tv.lowestLink(f.value)})
		default:
			kept = append(kept, f)
		}
	}
	w.fields = kept
}

// isBookkeeping reports whether a library changes a field of t when a value is only copied or encoded.
// Generated messages lie in any package, so their cache is known only by its name. A user's field with such a
// name is not compared either.
func isBookkeeping(t *goType, field string) bool {
	return strings.HasSuffix(field, "X_sizecache") || // gogo/protobuf, and golang/protobuf before 1.4
		(t.pkg == "github.com/tidwall/btree" && (field == "isoid" || field == "cow"))
}

// isLocal reports whether a //lockstep:local excuses a field of t.
func (sc *shapeClassifier) isLocal(t *goType, field string) bool {
	return t.at != 0 && slices.ContainsFunc(sc.local, func(l metadata.Field) bool {
		return l.Name == field && sc.types.isStructOf(t, l)
	})
}

// isStructOf reports whether t is the struct that declares f.
func (r *typeReader) isStructOf(t *goType, f metadata.Field) bool {
	if !slices.EqualFunc(t.fields, f.Struct, func(field structField, name string) bool { return field.name == name }) {
		return false
	}

	// A struct without a name has a package only through its unexported fields.
	if strings.HasPrefix(t.name, "struct {") {
		return f.Type == "" && (t.pkg == "" || importPath(t.pkg) == f.Package)
	}
	name, _, _ := strings.Cut(t.name, "[")
	_, name, _ = strings.Cut(name, ".")
	return (name == f.Type || name == f.SameAs) && importPath(r.packageOf(t)) == f.Package
}
