package infer

import (
	"go/ast"
	"go/types"
	"maps"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A program often carries an entry, or the kind and the body of a command, in structs and lists of its own. This file
// lets a walk (walk.go) follow the input through them: it builds their abstract values, assigns to their parts, and
// joins two of them.

func newStructValue(t types.Type) *structValue {
	return &structValue{typ: t, fields: map[*types.Var]*cell{}}
}

// get returns the value of a field, or nil if that is unknown.
func (r *structValue) get(f *types.Var) value {
	if c := r.fields[f.Origin()]; c != nil {
		return c.value
	}
	return nil
}

// isFollowedList reports whether t is a slice or an array whose elements a walk follows. One item stands for all
// elements, which does not suit numbers and strings: those in one list mostly have different origins. Tables of
// handlers have their own rules.
func isFollowedList(t types.Type) bool {
	return elemOf(t) != nil && !gotypes.IsBasicWith(elemOf(t), ^0) && !isTable(t)
}

// listOf returns a list of the type t that holds item, or nil if item is not tracked.
func listOf(t types.Type, item value) value {
	if !isTracked(item) {
		return nil
	}
	return &listValue{item: &cell{typ: elemOf(t), value: item}}
}

// literal evaluates a composite literal. It follows a struct, and a list with one element.
func (w *walk) literal(e *ast.CompositeLit) value {
	t := w.typeOf(e)
	if s, ok := pointee(t).Underlying().(*types.Struct); ok {
		return w.structLiteral(e, pointee(t), s)
	}

	if len(e.Elts) == 1 && isFollowedList(t) {
		if _, isKeyed := e.Elts[0].(*ast.KeyValueExpr); !isKeyed {
			return listOf(t, w.eval(e.Elts[0]))
		}
	}

	// The elements of a table of handlers are registered under their constant keys or indices. Any others escape.
	position := 0
	for _, item := range e.Elts {
		var key value = integerConstant(int64(position), "")
		if pair, ok := item.(*ast.KeyValueExpr); ok {
			key, item = w.eval(pair.Key), pair.Value
		}
		position, _ = offsetOf(key)
		position++

		if c, ok := key.(constant); ok && isTable(t) {
			w.addEntry(t, tableEntry{c, w.eval(item)})
		} else {
			w.escape(key)
			w.evalAndEscape(item)
		}
	}
	return nil
}

// structLiteral evaluates a literal of the type t, whose underlying struct is s.
func (w *walk) structLiteral(e *ast.CompositeLit, t types.Type, s *types.Struct) value {
	r := newStructValue(t)
	for i, item := range e.Elts {
		// Since Go 1.27, a key may name a promoted field. So there may be more elements than fields.
		path := []int{i}
		if pair, ok := item.(*ast.KeyValueExpr); ok {
			key := w.Info.Uses[pair.Key.(*ast.Ident)]
			_, path, _ = types.LookupFieldOrMethod(s, false, key.Pkg(), key.Name())
			item = pair.Value
		}

		// A constant is dropped, since the field may be assigned where the walk does not see it.
		v := w.eval(item)
		if _, isConstant := v.(constant); !isConstant {
			r.set(s, path, v)
		}
	}
	return r
}

// set sets the field that a path of indices leads to from s, the type of r. It creates the embedded structs on the way.
func (r *structValue) set(s *types.Struct, path []int, v value) {
	f := s.Field(path[0])
	if len(path) == 1 {
		r.fields[f.Origin()] = &cell{typ: f.Type(), value: v}
		return
	}

	embedded, ok := r.get(f).(*structValue)
	if !ok {
		embedded = newStructValue(pointee(f.Type()))
		r.set(s, path[:1], embedded)
	}
	embedded.set(pointee(f.Type()).Underlying().(*types.Struct), path[1:], v)
}

// appended returns the result of a call of append. The walk follows only one of the elements, so all escape.
func (w *walk) appended(e *ast.CallExpr) value {
	args := w.evalAll(e.Args, len(e.Args))
	w.escape(args)

	t := w.typeOf(e)
	if !isFollowedList(t) {
		return nil
	}
	result := args[0]
	for _, added := range args[1:] {
		if !e.Ellipsis.IsValid() {
			added = listOf(t, added)
		}
		result = w.join(result, added)
	}
	return result
}

// untrackedCell returns a new cell for the field or element of a local variable that e names, so that the walk finds
// what is stored there. It returns nil for another expression. It also returns nil for a part that has a tracked value,
// which stays because the assignment may not happen.
func (w *walk) untrackedCell(e ast.Expr) *cell {
	if w.initializing {
		return nil
	}
	part := w.cellOf(e)
	if part == nil || isTracked(part.value) {
		return nil
	}
	return part
}

// cellOf returns the cell of a local variable, or of a field or element within one, or nil. Copies of a struct share
// one structValue, so each struct on the way is cloned before it changes. The cell of a field or element counts as
// escaped, since the walk may miss its readers.
func (w *walk) cellOf(e ast.Expr) *cell {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		if o := w.Info.Uses[e]; w.globals.lookup(o) == nil {
			return w.frame.lookup(o)
		}
	case *ast.SelectorExpr:
		if selection := w.Info.Selections[e]; selection != nil && selection.Kind() == types.FieldVal {
			holder := w.cellOf(e.X)
			for _, i := range selection.Index() {
				holder = holder.fieldCell(i)
			}
			return holder
		}
	case *ast.IndexExpr:
		w.evalAndEscape(e.Index)
		return w.cellOf(e.X).itemCell()
	}
	return nil
}

// fieldCell returns the cell for field i of the struct that c holds or points to, or nil. c may be nil.
func (c *cell) fieldCell(i int) *cell {
	if c != nil && gotypes.IsPointer(c.typ) {
		c, _ = c.value.(*cell)
	}
	if c == nil || i >= len(gotypes.Fields(c.typ)) {
		return nil
	}

	r := newStructValue(c.typ)
	if old, ok := c.value.(*structValue); ok {
		maps.Copy(r.fields, old.fields)
	} else if c.value != nil {
		return nil
	}

	f := gotypes.Fields(c.typ)[i]
	r.fields[f.Origin()] = &cell{typ: f.Type(), value: r.get(f), escaped: true}
	c.value = r
	return r.fields[f.Origin()]
}

// itemCell returns the cell for the elements of the list that c holds, or nil. c may be nil.
func (c *cell) itemCell() *cell {
	if c == nil || !isFollowedList(c.typ) {
		return nil
	}
	if c.value == nil {
		c.value = &listValue{item: &cell{typ: elemOf(c.typ), escaped: true}}
	}
	if l, ok := c.value.(*listValue); ok {
		return l.item
	}
	return nil
}

// join returns the one value that a walk follows where a result may be either of two. It prefers the later one, since
// earlier returns mostly come with an error. The value that is not followed escapes.
func (w *walk) join(earlier, later value) value {
	switch {
	case !isTracked(later) || later == earlier:
		return earlier
	case !isTracked(earlier):
		return later
	}

	// Either value may be the zero value that is returned with an error. So two structs are joined field by field, and
	// a struct that the program has built does not replace a decoded value.
	first, _ := contents(earlier).(*structValue)
	second, isBuilt := contents(later).(*structValue)
	_, isDecoded := contents(earlier).(input)
	isNew := contents(later) == nil
	switch {
	case first != nil && isBuilt && types.Identical(first.typ, second.typ):
		return w.joinStructs(first, second, later)
	case later == value(second), (isBuilt || isNew) && isDecoded:
		w.escape(later)
		return earlier
	}
	w.escape(earlier)
	return later
}

// joinStructs returns a struct with the join of each field of first and second. later is second or a pointer to it, and
// the result has the same form.
func (w *walk) joinStructs(first, second *structValue, later value) value {
	// A struct may refer to itself.
	w.steps++
	if w.visiting[second] || w.steps > maxSteps {
		w.escape(first)
		return later
	}
	w.visiting[second] = true
	defer delete(w.visiting, second)

	r := newStructValue(second.typ)
	for _, f := range gotypes.Fields(r.typ) {
		r.fields[f.Origin()] = &cell{typ: f.Type(), value: w.join(first.get(f), second.get(f))}
	}
	if pointer, ok := later.(*cell); ok {
		return &cell{typ: pointer.typ, value: r, escaped: true} // the walk no longer knows its aliases
	}
	return r
}
