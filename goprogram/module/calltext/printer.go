package calltext

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// maxItems bounds the length of a vec that is decoded.
const maxItems = math.MaxUint16

// printer prints Candid values. It stops once it has printed maxLine bytes, and then only closes its brackets.
type printer struct {
	strings.Builder
	// failed is set if a value does not have its type. The output is then useless.
	failed bool
	style  Style
}

// must returns the value of a Raw's accessor, and notes its error in p.
func must[T any](p *printer, read func() (T, error)) T {
	v, err := read()
	p.failed = p.failed || err != nil
	return v
}

// list prints n items between the two brackets.
func (p *printer) list(brackets string, n int, item func(i int)) {
	p.WriteString(brackets[:1])
	for i := 0; i < n && !p.failed; i++ {
		if i > 0 {
			p.WriteString(", ")
		}
		if p.Len() >= maxLine {
			p.WriteString("…")
			break
		}
		item(i)
	}
	p.WriteString(brackets[1:])
}

// result prints a reply's only value, without the Ok or Err around it.
func (p *printer) result(r candid.Raw, t *candid.Type) {
	if t.Resolved().Kind != candid.Variant {
		p.value(r, t)
		return
	}
	f, v := p.variantCase(r, t.Resolved())
	switch kind := f.Type.Resolved().Kind; {
	case f.ID == candid.Hash("Ok"), f.ID == candid.Hash("ok"):
		if kind == candid.Null {
			p.WriteString("ok")
		} else {
			p.value(v, f.Type)
		}
	case callresult.IsErrorCase(f.ID):
		switch kind {
		case candid.Text:
			p.WriteString(Plain(cmp.Or(must(p, v.Text), "error")))
		case candid.Null:
			p.WriteString("error")
		case candid.Variant:
			p.value(v, f.Type)
		default:
			p.WriteString("error ")
			p.value(v, f.Type)
		}
	default:
		p.value(r, t)
	}
}

func (p *printer) value(r candid.Raw, t *candid.Type) {
	if text, ok := clientjson.TextOf(r); ok {
		p.WriteString(jsonText(clientjson.ValueText(text)))
		return
	}

	switch t = t.Resolved(); {
	case t.Kind == candid.Text:
		p.WriteString(strconv.Quote(cut(must(p, r.Text), maxText)))
	case t.Kind == candid.Vec && IsOmitted(r):
		p.WriteString("nil")
	case t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8:
		p.bytes(must(p, r.Blob))
	case t.Kind == candid.Vec && p.style.Go && isPair(t.Elem.Resolved()):
		p.goMap(r, t.Elem.Resolved())
	case t.Kind == candid.Vec:
		items := must(p, func() ([]candid.Raw, error) { return r.Vec(maxItems) })
		p.list("[]", len(items), func(i int) { p.value(items[i], t.Elem) })
	case t.Kind == candid.Opt:
		if v, some, _ := r.Opt(); some { // decode has validated the message
			p.value(v, t.Elem)
		} else {
			p.WriteString("null")
		}
	case t.Kind == candid.Record && !t.IsGoTime():
		p.record(r, t)
	case t.Kind == candid.Variant:
		f, v := p.variantCase(r, t)
		if p.WriteString(Plain(f.String())); f.Type.Resolved().Kind != candid.Null {
			p.list("()", 1, func(int) { p.value(v, f.Type) })
		}
	default:
		p.scalar(r, t)
	}
}

func isPair(t *candid.Type) bool { return clientjson.IsTuple(t) && len(t.Fields) == 2 }

// goMap prints a vector of pairs as package command prints a map.
func (p *printer) goMap(r candid.Raw, pair *candid.Type) {
	entries := must(p, func() ([]candid.Raw, error) { return r.Vec(maxItems) })
	p.WriteString("map")
	p.list("[]", len(entries), func(i int) {
		p.field(entries[i], pair.Fields[0])
		p.WriteString(": ")
		p.field(entries[i], pair.Fields[1])
	})
}

// field prints the value of a field of the record r.
func (p *printer) field(r candid.Raw, f candid.Field) {
	p.value(must(p, func() (candid.Raw, error) { return r.Item(f.ID) }), f.Type)
}

func (p *printer) bytes(b []byte) {
	if IsText(b) {
		p.WriteString(strconv.Quote(cut(string(b), maxText)))
	} else {
		p.WriteString(binaryText(b))
	}
}

// variantCase returns the case of the variant r, and its value.
func (p *printer) variantCase(r candid.Raw, t *candid.Type) (candid.Field, candid.Raw) {
	id, v, err := r.Case()
	i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id })
	if err != nil || i < 0 {
		p.failed = true
		return candid.Field{Type: &candid.Type{Kind: candid.Null}}, v
	}
	return t.Fields[i], v
}

// record prints a tuple in parentheses, and any other record in braces.
func (p *printer) record(r candid.Raw, t *candid.Type) {
	if n := len(t.Fields); n > 0 && t.Fields[n-1].ID == uint32(n-1) {
		p.list("()", n, func(i int) { p.field(r, t.Fields[i]) })
		return
	}

	fields := slices.DeleteFunc(p.style.Order.sorted(t.Fields), func(f candid.Field) bool {
		if !clientjson.IsValue(f.Type) {
			return false
		}
		item, _ := r.Item(f.ID) // printing it reports an error
		return clientjson.IsAbsent(item)
	})
	p.list("{}", len(fields), func(i int) {
		p.WriteString(Plain(fields[i].String()) + ": ")
		p.field(r, fields[i])
	})
}

// scalar prints the Candid text of a value without its type. Principals, times and durations have no quotes.
func (p *printer) scalar(r candid.Raw, t *candid.Type) {
	names := map[uint32]string{}
	for _, f := range t.Fields {
		names[f.ID] = f.Name
	}
	text, err := candid.DecodeAs(r.Message(), []*candid.Type{t}, names)
	if err != nil {
		p.failed = true
		return
	}
	text = strings.TrimSuffix(text[1:len(text)-1], " : "+t.Kind.String())
	if t.Kind == candid.Principal || t.Kind == candid.Record {
		text = strings.Trim(strings.TrimPrefix(text, "principal "), `"`)
	}
	if t.Kind.IsInteger() && p.style.ConstantName != nil {
		text = cmp.Or(p.style.ConstantName(t, text), text)
	}
	p.WriteString(Plain(text))
}
