package candidjson

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// printer writes Candid values as JSON. It keeps the first error, and then prints nothing more.
type printer struct {
	*indexed
	out     bytes.Buffer
	layouts map[typePair]*layout
	fields  []position // a stack, with the beginnings of the fields of the records that are being printed
	depth   int
	err     error
}

func (p *printer) fail(err error) { p.err = cmp.Or(p.err, err) }

// separate begins the item with the index i.
func (p *printer) separate(i int) {
	if i > 0 {
		p.out.WriteByte(',')
	}
}

// null is the type of a field that a message lacks.
var null = &candid.Type{Kind: candid.Null}

// value prints the value at a position as the type t, and returns the position after it. sent is its type in the
// message.
func (p *printer) value(at position, sent, t *candid.Type) position {
	if p.depth > 2*maxDepth { // a type such as D = opt D consumes nothing
		p.fail(errors.New("a type has no values"))
	}
	if p.err != nil {
		return at
	}

	p.depth++
	at = p.byKind(at, sent, t.Resolved())
	p.depth--
	return at
}

func (p *printer) byKind(at position, sent, t *candid.Type) position {
	isCompound := t.Kind == candid.Vec || t.Kind == candid.Variant || t.Kind == candid.Record && !t.IsGoTime()
	switch {
	case t.Kind == candid.Opt:
		return p.opt(at, sent, t)
	case clientjson.IsValue(t) && clientjson.IsValue(sent):
		return p.jsonValue(at)
	case !isCompound:
		return p.scalar(at, sent, t)
	case sent.Kind != t.Kind || clientjson.IsBlob(t) && !clientjson.IsBlob(sent):
		p.fail(fmt.Errorf("a %s, not a %s", sent.Kind, t.Kind))
		return at
	case clientjson.IsBlob(t):
		data, end := p.bytes(at)
		p.blob(data)
		return end
	case t.Kind == candid.Vec:
		return p.vec(at, sent, t)
	case t.Kind == candid.Record:
		return p.record(at, sent, t)
	}
	return p.variant(at, sent, t)
}

// opt follows Candid's subtyping: a value of another type is present.
func (p *printer) opt(at position, sent, t *candid.Type) position {
	some := sent.Kind != candid.Null && sent.Kind != candid.Reserved
	if sent.Kind == candid.Opt {
		some, sent = p.data[at.at] == 1, sent.Elem
		at.at++
	}
	if some {
		return p.value(at, sent, t.Elem)
	}
	p.out.WriteString("null")
	return at
}

func (p *printer) vec(at position, sent, t *candid.Type) position {
	brackets, item := "[]", p.value
	if isMap(t) {
		brackets, item = "{}", p.entry
	}

	n, at := p.number(at)
	p.out.WriteByte(brackets[0])
	for i := 0; uint64(i) < n && p.err == nil; i++ {
		p.separate(i)
		at = item(at, sent.Elem, t.Elem)
	}
	p.out.WriteByte(brackets[1])
	return at
}

// entry prints a pair as a member of an object.
func (p *printer) entry(at position, sent, t *candid.Type) position {
	if sent.Kind != candid.Record {
		p.fail(fmt.Errorf("a %s, not a record", sent.Kind))
		return at
	}

	pair := p.layoutOf(sent, t.Resolved()).fields
	base, end := p.pushFields(at, sent)
	switch key := pair[0]; {
	case clientjson.IsValue(key.sent) && clientjson.IsValue(key.declared):
		p.jsonKey(p.fields[base+key.index])
	case key.declared.Kind == candid.Text:
		p.field(base, key)
	default:
		p.out.WriteByte('"')
		p.field(base, key)
		p.out.WriteByte('"')
	}

	p.out.WriteByte(':')
	p.field(base, pair[1])
	p.fields = p.fields[:base]
	return end
}

func (p *printer) record(at position, sent, t *candid.Type) position {
	l := p.layoutOf(sent, t)
	base, end := p.pushFields(at, sent)
	p.out.WriteByte(l.brackets[0])
	printed := 0
	for _, f := range l.fields {
		if p.isAbsent(base, f) {
			continue
		}
		p.separate(printed)
		printed++
		p.out.WriteString(f.label)
		p.field(base, f)
	}
	p.out.WriteByte(l.brackets[1])
	p.fields = p.fields[:base]
	return end
}

// pushFields adds the beginnings of a record's fields to p.fields, from the index base on.
func (p *printer) pushFields(at position, sent *candid.Type) (base int, end position) {
	base = len(p.fields)
	for _, f := range sent.Fields {
		inner := at
		if p.isIndexed(at, f.Type) {
			inner.next++ // the field's own extent
		}
		p.fields = append(p.fields, inner)
		at = p.skipField(at, f.Type)
	}
	return base, at
}

func (p *printer) field(base int, f layoutField) {
	var at position
	if f.index >= 0 {
		at = p.fields[base+f.index]
	}
	p.value(at, f.sent, f.declared)
}

func (p *printer) variant(at position, sent, t *candid.Type) position {
	n, at := p.number(at)
	i := indexOfField(t, sent.Fields[n].ID)
	if i < 0 {
		p.fail(errors.New("a variant has an unknown case"))
		return at
	}

	p.out.WriteString("{" + label(t.Fields[i]))
	at = p.value(at, sent.Fields[n].Type, t.Fields[i].Type)
	p.out.WriteByte('}')
	return at
}

// label returns the beginning of an object's member.
func label(f candid.Field) string {
	return clientjson.Literal(f.String()) + ":"
}

type typePair struct{ sent, declared *candid.Type }

// layout says how a record is printed.
type layout struct {
	brackets string
	fields   []layoutField
}

type layoutField struct {
	typePair
	label string // empty in a tuple
	index int    // among the fields in the message, or -1
}

func (p *printer) layoutOf(sent, t *candid.Type) *layout {
	if l := p.layouts[typePair{sent, t}]; l != nil {
		return l
	}

	l, fields := &layout{brackets: "[]"}, t.Fields
	if !clientjson.IsTuple(t) {
		l.brackets, fields = "{}", byName(fields)
	}
	for _, f := range fields {
		field := layoutField{typePair: typePair{null, f.Type.Resolved()}, index: indexOfField(sent, f.ID)}
		if field.index >= 0 {
			field.sent = sent.Fields[field.index].Type
		}
		if !clientjson.IsTuple(t) {
			field.label = label(f)
		}
		l.fields = append(l.fields, field)
	}
	p.layouts[typePair{sent, t}] = l
	return l
}
