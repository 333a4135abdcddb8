package candidjson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Decode converts a Candid message with values of the given types to JSON: a single value as itself, and any other
// number of values as an array.
func Decode(message []byte, types []*candid.Type) (string, error) {
	args, err := candid.Args(message)
	if err != nil {
		return "", err
	}
	if len(args) < len(types) {
		return "", fmt.Errorf("%d values, want %d", len(args), len(types))
	}
	p := printer{most: 1024 + 8*len(message)}
	if len(types) == 1 {
		p.value(args[0], types[0])
	} else {
		p.sequence("[]", len(types), func(i int) { p.value(args[i], types[i]) })
	}
	return p.out.String(), p.err
}

// TypesOf returns the types that a message declares for its values, for use with Decode. A message has only the IDs of
// fields, so their names are taken from names. complete is false if one is missing there.
func TypesOf(message []byte, names map[uint32]string) (types []*candid.Type, complete bool, err error) {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil, false, err
	}

	complete = true
	for _, part := range parts {
		t := part.Type.Resolved()
		if part.Parent < 0 {
			types = append(types, t)
		}
		for i := 0; i < len(t.Fields) && !isTuple(t); i++ {
			f := &t.Fields[i]
			f.Name = names[f.ID]
			complete = complete && f.Name != ""
		}
	}
	return types, complete, nil
}

// printer prints Candid values as JSON. It keeps the first error.
type printer struct {
	out  bytes.Buffer
	most int // bounds the length of a vec
	err  error
}

func (p *printer) check(err error) bool {
	p.err = cmp.Or(p.err, err)
	return p.err == nil
}

// sequence prints n items between the two brackets.
func (p *printer) sequence(brackets string, n int, item func(i int)) {
	p.out.WriteByte(brackets[0])
	for i := 0; i < n && p.err == nil; i++ {
		if i > 0 {
			p.out.WriteByte(',')
		}
		item(i)
	}
	p.out.WriteByte(brackets[1])
}

func (p *printer) literal(v any, err error) {
	e := json.NewEncoder(&p.out)
	if e.SetEscapeHTML(false); p.check(err) && p.check(e.Encode(v)) {
		p.out.Truncate(p.out.Len() - 1) // the newline
	}
}

func (p *printer) value(r candid.Raw, t *candid.Type) {
	switch t = t.Resolved(); {
	case isBlob(t):
		b, err := r.Blob()
		p.literal(append([]byte{}, b...), err)
	case t.Kind == candid.Text:
		p.literal(r.Text())
	case t.Kind == candid.Opt:
		if v, some, err := r.Opt(); p.check(err) && some {
			p.value(v, t.Elem)
		} else {
			p.out.WriteString("null")
		}
	case t.Kind == candid.Vec:
		p.vec(r, t)
	case t.Kind == candid.Record && !t.IsGoTime():
		p.record(r, t)
	case t.Kind == candid.Variant:
		id, v, err := r.Case()
		i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id })
		if p.check(err) && i < 0 {
			p.check(errors.New("a variant has an unknown case"))
		}
		p.sequence("{}", 1, func(int) { p.member(t.Fields[i].String(), v, t.Fields[i].Type) })
	default:
		text := p.scalar(r, t)
		if json.Valid([]byte(text)) {
			p.out.WriteString(text)
		} else {
			p.literal(text, nil)
		}
	}
}

// scalar returns the Candid text of a value, without its type.
func (p *printer) scalar(r candid.Raw, t *candid.Type) string {
	names := map[uint32]string{}
	for _, f := range t.Fields {
		names[f.ID] = f.Name
	}
	text, err := candid.DecodeAs(r.Message(), []*candid.Type{t}, names)
	if !p.check(err) {
		return ""
	}
	return strings.TrimPrefix(strings.TrimSuffix(text[1:len(text)-1], " : "+t.Kind.String()), "principal ")
}

func (p *printer) member(name string, r candid.Raw, t *candid.Type) {
	p.literal(name, nil)
	p.out.WriteByte(':')
	p.value(r, t)
}

func (p *printer) item(r candid.Raw, id uint32) candid.Raw {
	v, err := r.Item(id)
	p.check(err)
	return v
}

func (p *printer) vec(r candid.Raw, t *candid.Type) {
	items, err := r.Vec(p.most)
	if p.check(err); !isMap(t) {
		p.sequence("[]", len(items), func(i int) { p.value(items[i], t.Elem) })
		return
	}
	pair := t.Elem.Resolved().Fields
	p.sequence("{}", len(items), func(i int) {
		key, err := p.item(items[i], 0).Text()
		if err != nil {
			key = p.scalar(p.item(items[i], 0), pair[0].Type.Resolved())
		}
		p.member(key, p.item(items[i], 1), pair[1].Type)
	})
}

func (p *printer) record(r candid.Raw, t *candid.Type) {
	if isTuple(t) {
		p.sequence("[]", len(t.Fields), func(i int) { p.value(p.item(r, uint32(i)), t.Fields[i].Type) })
		return
	}
	fields := byName(t.Fields)
	p.sequence("{}", len(fields), func(i int) { p.member(fields[i].String(), p.item(r, fields[i].ID), fields[i].Type) })
}

func byName(fields []candid.Field) []candid.Field {
	return slices.SortedFunc(slices.Values(fields), func(a, b candid.Field) int { return cmp.Compare(a.Name, b.Name) })
}
