package infer

import (
	"go/ast"
	"go/types"
	"maps"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A program often carries an entry, or the kind and the body of a command, in structs and lists of its own.

func newRecord(t types.Type) *record { return &record{typ: t, fields: map[*types.Var]*cell{}} }

func (r *record) get(f *types.Var) value {
	if c := r.fields[f.Origin()]; c != nil {
		return c.value
	}
	return nil
}

// isFollowedList reports whether t is a slice or an array whose elements a walk follows. Numbers and strings in one
// list mostly have different origins, and tables have their own rules.
func isFollowedList(t types.Type) bool {
	return elemOf(t) != nil && !gotypes.IsBasicWith(elemOf(t), ^0) && !isTable(t)
}

// listOf returns a list of the type t that holds item, or nil if nothing is known of that.
func listOf(t types.Type, item value) value {
	if !isKnown(item) {
		return nil
	}
	return &list{item: &cell{typ: elemOf(t), value: item}}
}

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

	position := 0
	for _, item := range e.Elts {
		var key value = integerConstant(int64(position), "")
		if pair, ok := item.(*ast.KeyValueExpr); ok {
			key, item = w.eval(pair.Key), pair.Value
		}
		position, _ = offsetOf(key)
		position++

		if c, ok := key.(constant); ok && isTable(t) {
			w.addEntry(t, entry{c, w.eval(item)})
		} else {
			w.escape(key)
			w.read(item)
		}
	}
	return nil
}

func (w *walk) structLiteral(e *ast.CompositeLit, t types.Type, s *types.Struct) value {
	r := newRecord(t)
	for i, item := range e.Elts {
		// Since Go 1.27, a key may name a promoted field. So there may be more elements than fields.
		path := []int{i}
		if pair, ok := item.(*ast.KeyValueExpr); ok {
			key := w.Info.Uses[pair.Key.(*ast.Ident)]
			_, path, _ = types.LookupFieldOrMethod(s, false, key.Pkg(), key.Name())
			item = pair.Value
		}

		// A constant may change unseen.
		v := w.eval(item)
		if _, isConstant := v.(constant); !isConstant {
			r.set(s, path, v)
		}
	}
	return r
}

// set sets the field that a path of indices leads to from s, the type of r. It creates the embedded records on the way.
func (r *record) set(s *types.Struct, path []int, v value) {
	f := s.Field(path[0])
	if len(path) == 1 {
		r.fields[f.Origin()] = &cell{typ: f.Type(), value: v}
		return
	}

	embedded, ok := r.get(f).(*record)
	if !ok {
		embedded = newRecord(pointee(f.Type()))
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
		result = w.either(result, added)
	}
	return result
}

// unknownPart returns a new cell for the field or element of a local variable that e names, so that the walk finds
// what is stored there. It returns nil for another expression, and for a part whose value is known: the assignment may
// not happen.
func (w *walk) unknownPart(e ast.Expr) *cell {
	if w.initializing {
		return nil
	}
	part := w.part(e)
	if part == nil || isKnown(part.value) {
		return nil
	}
	return part
}

// part returns the cell of a local variable, or of a field or element within one, or nil. Copies of a struct share its
// record, so each holder on the way gets a new one. A part counts as escaped, since the walk may miss its readers.
func (w *walk) part(e ast.Expr) *cell {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		if o := w.Info.Uses[e]; w.globals.lookup(o) == nil {
			return w.frame.lookup(o)
		}
	case *ast.SelectorExpr:
		if selection := w.Info.Selections[e]; selection != nil && selection.Kind() == types.FieldVal {
			holder := w.part(e.X)
			for _, i := range selection.Index() {
				holder = holder.fieldCell(i)
			}
			return holder
		}
	case *ast.IndexExpr:
		w.read(e.Index)
		return w.part(e.X).itemCell()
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

	r := newRecord(c.typ)
	if old, ok := c.value.(*record); ok {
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
		c.value = &list{item: &cell{typ: elemOf(c.typ), escaped: true}}
	}
	if l, ok := c.value.(*list); ok {
		return l.item
	}
	return nil
}

// either returns the value that a walk follows where a result may be one of two. The later one counts, since earlier
// ones mostly come with an error. The one that is not followed escapes.
func (w *walk) either(earlier, later value) value {
	switch {
	case !isKnown(later) || later == earlier:
		return earlier
	case !isKnown(earlier):
		return later
	}

	// Two structs are combined, and one that the program has built does not replace a decoded value. Either may be
	// the zero value beside an error.
	first, _ := contents(earlier).(*record)
	second, isBuilt := contents(later).(*record)
	_, isDecoded := contents(earlier).(input)
	isNew := contents(later) == nil
	switch {
	case first != nil && isBuilt && types.Identical(first.typ, second.typ):
		return w.combined(first, second, later)
	case later == value(second), (isBuilt || isNew) && isDecoded:
		w.escape(later)
		return earlier
	}
	w.escape(earlier)
	return later
}

// combined returns a record with the known fields of two others. later is the second, or a pointer to it, and so is the
// result.
func (w *walk) combined(first, second *record, later value) value {
	w.steps++
	if w.visiting[second] || w.steps > maxSteps {
		w.escape(first)
		return later
	}
	w.visiting[second] = true
	defer delete(w.visiting, second)

	r := newRecord(second.typ)
	for _, f := range gotypes.Fields(r.typ) {
		r.fields[f.Origin()] = &cell{typ: f.Type(), value: w.either(first.get(f), second.get(f))}
	}
	if pointer, ok := later.(*cell); ok {
		return &cell{typ: pointer.typ, value: r, escaped: true} // the walk no longer knows its aliases
	}
	return r
}
