package values

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// encoder writes Go values as binary Candid. Equal values get equal bytes.
type encoder struct {
	names Names
	// whole refuses a struct that lacks an optional field of its record.
	whole bool
	// oneNaN writes all NaNs alike. Their bits depend on the processor and on the operation that made them.
	oneNaN bool
	// results is set for the results of a model, whose JSON values are written as a program writes them.
	results bool
	// anyBytes accepts strings that are not UTF-8. The output is then only fit for comparing.
	anyBytes bool
	// check, if set, sees each value first. The output is then incomplete.
	check *typeCheck
	out   []byte
	depth int
}

func (e *encoder) value(v reflect.Value, t *candid.Type) error {
	if e.depth++; e.depth > maxDepth {
		return fmt.Errorf("a value has a cycle, or is nested deeper than %d levels", maxDepth)
	}
	defer func() { e.depth-- }()
	if t = t.Resolved(); v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if e.check != nil {
		if own, err := e.check.visit(v, t); own || err != nil {
			return err
		}
	}

	if clientjson.IsValue(t) {
		return e.jsonValue(v)
	}
	if isLiteral := v.IsValid() && v.Type() == rawJSONType; isLiteral && clientjson.HasValue([]*candid.Type{t}) {
		return e.literal(v.Bytes(), t)
	}

	if v.Kind() == reflect.Pointer {
		if v = v.Elem(); t.Kind != candid.Opt {
			return e.value(v, t)
		}
	}
	switch k := v.Kind(); {
	case t.Kind == candid.Opt:
		if e.flag(v.IsValid()); v.IsValid() {
			return e.value(v, t.Elem)
		}
	case t.Kind == candid.Reserved, t.Kind == candid.Null && (!v.IsValid() || v.Type().Size() == 0):
	case !v.IsValid():
		if t.Kind != candid.Vec {
			return mismatch(v, t)
		}
		e.count(0)
	case t.IsGoTime():
		return e.time(v, t)
	case t.Kind == candid.Vec:
		return e.vec(v, t)
	case t.Kind == candid.Record && k == reflect.Struct:
		return e.record(v, t)
	case t.Kind == candid.Variant:
		return e.variant(v, t)
	default:
		return e.scalar(v, t)
	}
	return nil
}

func (e *encoder) flag(set bool) {
	if e.out = append(e.out, 0); set {
		e.out[len(e.out)-1] = 1
	}
}

func (e *encoder) count(n int) { e.out = binary.AppendUvarint(e.out, uint64(n)) }

func (e *encoder) bytes(b []byte) {
	e.count(len(b))
	e.out = append(e.out, b...)
}

func (e *encoder) scalar(v reflect.Value, t *candid.Type) error {
	switch k := v.Kind(); {
	case t.Kind == candid.Bool && k == reflect.Bool:
		e.flag(v.Bool())
	case t.Kind.IsInteger():
		return e.integer(v, t)
	case t.Kind == candid.Float32 && (v.CanFloat() || v.CanInt()):
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(e.float(v))))
	case t.Kind == candid.Float64 && (v.CanFloat() || v.CanInt()):
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(e.float(v)))
	case t.Kind == candid.Text && k == reflect.String:
		return e.text([]byte(v.String()), nil)
	case t.Kind == candid.Text && reflect.PointerTo(v.Type()).Implements(textType) && v.CanInterface():
		p := reflect.New(v.Type()) // the method may have a pointer receiver
		p.Elem().Set(v)
		return e.text(p.Interface().(textCodec).MarshalText())
	case t.Kind == candid.Principal && k == reflect.String:
		p, err := e.names.Parse(v.String())
		e.flag(true)
		e.bytes(p)
		return err
	default:
		return mismatch(v, t)
	}
	return nil
}

// float accepts integers too, since an untyped constant such as 2 arrives as an int.
func (e *encoder) float(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case e.oneNaN && math.IsNaN(v.Float()):
		return math.NaN()
	}
	return v.Float()
}

func (e *encoder) text(text []byte, err error) error {
	if e.bytes(text); err == nil && !e.anyBytes && !utf8.Valid(text) {
		return fmt.Errorf("the string %.40q is not UTF-8", text)
	}
	return err
}

func (e *encoder) integer(v reflect.Value, t *candid.Type) error {
	var n big.Int
	switch {
	case v.CanInt():
		n.SetInt64(v.Int())
	case v.CanUint():
		n.SetUint64(v.Uint())
	case v.Type() == bigIntType:
		n = v.Interface().(big.Int)
	default:
		return mismatch(v, t)
	}
	start := len(e.out)
	if e.out = candid.AppendInteger(e.out, t.Kind, &n); candid.Integer(t.Kind, e.out[start:]).Cmp(&n) != 0 {
		return fmt.Errorf("%v is out of the range of the program's %s", &n, t.Kind)
	}
	return nil
}

func (e *encoder) time(v reflect.Value, t *candid.Type) error {
	switch {
	case len(t.Fields) == 1 && v.CanInt():
		e.out = binary.LittleEndian.AppendUint64(e.out, uint64(v.Int()))
	case len(t.Fields) == 2 && v.Type() == timeType:
		at := v.Interface().(time.Time)
		for _, f := range t.Fields {
			if f.Type.Resolved().Kind == candid.Int64 {
				e.out = binary.LittleEndian.AppendUint64(e.out, uint64(at.Unix()))
			} else {
				e.out = binary.LittleEndian.AppendUint32(e.out, uint32(at.Nanosecond()))
			}
		}
	default:
		return mismatch(v, t)
	}
	return nil
}

func (e *encoder) vec(v reflect.Value, t *candid.Type) error {
	switch k := v.Kind(); {
	case isBytes(v, t):
		e.bytes(v.Bytes())
	case k == reflect.Map && isPair(t.Elem.Resolved()):
		return e.entries(v, t.Elem.Resolved())
	case k == reflect.Slice || k == reflect.Array:
		e.count(v.Len())
		for i := range v.Len() {
			if err := e.value(v.Index(i), t.Elem); err != nil {
				return fmt.Errorf("element %d: %w", i, err)
			}
		}
	default:
		return mismatch(v, t)
	}
	return nil
}

// entries writes a map in the order of its entries' bytes.
func (e *encoder) entries(m reflect.Value, pair *candid.Type) error {
	out, entries := e.out, make([][]byte, 0, m.Len())
	for key, value := range m.Seq2() {
		e.out = nil
		if err := errors.Join(e.value(key, pair.Fields[0].Type), e.value(value, pair.Fields[1].Type)); err != nil {
			return err
		}
		entries = append(entries, e.out)
	}
	slices.SortFunc(entries, bytes.Compare)
	e.out = append(binary.AppendUvarint(out, uint64(len(entries))), slices.Concat(entries...)...)
	return nil
}

func (e *encoder) record(v reflect.Value, t *candid.Type) error {
	indexes, err := pairFields(v.Type(), t)
	if err != nil {
		return err
	}
	for i, f := range t.Fields {
		isJSONArgument := !e.results && clientjson.IsValue(f.Type)
		if isJSONArgument && (indexes[i] < 0 || isOmitted(v, indexes[i])) {
			e.count(0)
			continue
		}

		var field reflect.Value
		if indexes[i] >= 0 {
			field = v.Field(indexes[i])
		} else if e.whole || f.Type.Resolved().Kind != candid.Opt {
			return fmt.Errorf("%v lacks the field %s", v.Type(), f)
		}
		if err := e.value(field, f.Type); err != nil {
			return fmt.Errorf("field %s: %w", f, err)
		}
	}
	return nil
}

func (e *encoder) variant(v reflect.Value, t *candid.Type) error {
	if v.Kind() == reflect.String {
		i := findField(t, v.String())
		if i < 0 {
			return fmt.Errorf("unknown case %q: want one of %v", v.String(), t.Fields)
		}
		e.count(i)
		return e.value(reflect.Value{}, t.Fields[i].Type)
	}
	if v.Kind() != reflect.Struct {
		return mismatch(v, t)
	}
	indexes, err := pairFields(v.Type(), t)
	if err != nil {
		return err
	}
	var set []int
	for i, index := range indexes {
		if index >= 0 && v.Field(index).Kind() == reflect.Pointer && !v.Field(index).IsNil() {
			set = append(set, i)
		}
	}
	if len(set) != 1 {
		return fmt.Errorf("%v stands for a variant, so one of its pointers must be set, not %d", v.Type(), len(set))
	}
	e.count(set[0])
	return e.value(v.Field(indexes[set[0]]).Elem(), t.Fields[set[0]].Type)
}
