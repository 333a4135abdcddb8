package candid

import "math"

func (d *decoder) readTable() {
	n := d.count("types")
	d.types = make([]*Type, n)
	for i := range d.types {
		d.types[i] = &Type{}
	}
	for i := 0; i < n && d.err == nil; i++ {
		d.readType(d.types[i])
	}
	for _, t := range d.types {
		if d.strict && t.Kind == Service {
			d.checkMethods(t)
		}
	}
}

// checkMethods checks that a service's methods are sorted, unique and of function type.
func (d *decoder) checkMethods(t *Type) {
	for i, f := range t.Fields {
		switch {
		case i > 0 && f.Name <= t.Fields[i-1].Name:
			d.fail("method %q out of order", f.Name)
		case f.Type.Kind != Func:
			d.fail("method %q is no function", f.Name)
		}
	}
}

// readRef reads a type reference: a primitive type's code, or an index into the type table.
func (d *decoder) readRef() *Type {
	switch n := d.small(); {
	case n >= 0 && n < int64(len(d.types)):
		return d.types[n]
	case n <= int64(Null) && n >= int64(Empty), n == int64(Principal):
		return &Type{Kind: Kind(n)}
	default:
		d.fail("there is no type %d", n)
	}
	return &Type{Kind: Null}
}

func (d *decoder) readType(t *Type) {
	t.Kind = Kind(d.small())
	switch t.Kind {
	case Opt, Vec:
		t.Elem = d.readRef()
	case Record, Variant:
		last := -1
		for n := d.count("fields"); n > 0 && d.err == nil; n-- {
			id := d.uint()
			if id > math.MaxUint32 || int(id) <= last {
				d.fail("field %d out of order", id)
			}
			last = int(id)
			t.Fields = append(t.Fields, Field{ID: uint32(id), Name: d.names[uint32(id)], Type: d.readRef()})
		}
	case Func:
		t.Func = &Method{Args: d.readRefs(), Results: d.readRefs(), Modes: d.readModes()}
	case Service:
		for n := d.count("methods"); n > 0 && d.err == nil; n-- {
			t.Fields = append(t.Fields, Field{Name: d.text(), Type: d.readRef()})
		}
	default:
		if d.strict && t.Kind.future() {
			d.take(d.uint())
			return
		}
		d.fail("type %d in the table is none that is known", t.Kind)
	}
}

func (d *decoder) readRefs() (types []*Type) {
	for n := d.count("types"); n > 0 && d.err == nil; n-- {
		types = append(types, d.readRef())
	}
	return types
}

func (d *decoder) readModes() (modes []string) {
	for _, code := range d.take(uint64(d.count("modes"))) {
		mode, known := modeNames[code]
		if !known && d.strict {
			d.fail("there is no mode %d of functions", code)
		}
		modes = append(modes, mode)
	}
	return modes
}
