package values

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// decoder reads the values of one Candid message into Go values.
type decoder struct {
	names Names
	most  int // bounds the length of a vec
	// arguments is set for the arguments of a model, whose JSON values are read as a program reads them.
	arguments bool
}

// list stores the arguments or results of a message. noun names them in errors.
func (d decoder) list(noun string, raws []candid.Raw, types []*candid.Type, dst []reflect.Value) error {
	for i, t := range types {
		var r candid.Raw // a missing value reads as null
		if i < len(raws) {
			r = raws[i]
		}
		if err := d.value(r, t, dst[i]); err != nil {
			return fmt.Errorf("%s %d: %w", noun, i+1, err)
		}
	}
	return nil
}

// value overwrites v with r, whose declared type is t.
func (d decoder) value(r candid.Raw, t *candid.Type, v reflect.Value) error {
	if t = t.Resolved(); v.CanSet() { // an embedded struct may be unexported
		v.SetZero()
	}
	switch k := v.Kind(); {
	case clientjson.IsValue(t):
		return d.jsonValue(r, v)
	case t.Kind == candid.Opt && k == reflect.Pointer:
		inner, some, err := r.Opt()
		if !some || err != nil {
			return err
		}
		v.Set(reflect.New(v.Type().Elem()))
		return d.value(inner, t.Elem, v.Elem())
	case t.Kind == candid.Opt:
		inner, some, err := r.Opt()
		if err == nil && !some {
			err = fmt.Errorf("it is null, which %v cannot hold: use a pointer", v.Type())
		}
		if err != nil {
			return err
		}
		return d.value(inner, t.Elem, v)
	case k == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.value(r, t, v.Elem())
	case t.Kind == candid.Reserved, t.Kind == candid.Null && v.Type().Size() == 0:
		return nil
	case t.IsGoTime():
		return d.time(r, t, v)
	case t.Kind == candid.Vec:
		return d.vec(r, t, v)
	case t.Kind == candid.Record && k == reflect.Struct:
		return d.record(r, t, v)
	case t.Kind == candid.Variant:
		return d.variant(r, t, v)
	}
	return d.scalar(r, t, v)
}

func (d decoder) scalar(r candid.Raw, t *candid.Type, v reflect.Value) error {
	switch k := v.Kind(); {
	case t.Kind == candid.Bool && k == reflect.Bool:
		b, err := r.Bool()
		v.SetBool(b)
		return err
	case t.Kind == candid.Text && k == reflect.String:
		text, err := r.Text()
		v.SetString(text)
		return err
	case t.Kind == candid.Text && reflect.PointerTo(v.Type()).Implements(textType) && v.CanInterface():
		text, err := r.Text()
		return errors.Join(err, v.Addr().Interface().(textCodec).UnmarshalText([]byte(text)))
	case t.Kind == candid.Principal && k == reflect.String:
		p, err := r.Principal()
		v.SetString(d.names.Format(p))
		return err
	case t.Kind.IsInteger() && (v.CanInt() || v.CanUint() || v.Type() == bigIntType):
		return integer(r, v)
	case (t.Kind == candid.Float32 || t.Kind == candid.Float64) && v.CanFloat():
		switch kind, data := primitive(r); kind {
		case candid.Float32:
			v.SetFloat(float64(math.Float32frombits(binary.LittleEndian.Uint32(data))))
		case candid.Float64:
			f := math.Float64frombits(binary.LittleEndian.Uint64(data))
			if v.SetFloat(f); v.Float() != f && !math.IsNaN(f) {
				return fmt.Errorf("%v cannot hold %v exactly", v.Type(), f)
			}
		default:
			return errors.New("the message has no float where the interface declares one")
		}
		return nil
	}
	return mismatch(v, t)
}

// primitive returns the kind and the bytes of a value. The kind is 0 for a value of a compound type.
func primitive(r candid.Raw) (candid.Kind, []byte) {
	rest, ok := bytes.CutPrefix(r.Message(), []byte("DIDL\x00\x01"))
	if !ok {
		return 0, nil
	}
	return candid.Kind(rest[0]) - 0x80, rest[1:] // a negative LEB128 number of one byte
}

func integer(r candid.Raw, v reflect.Value) error {
	kind, data := primitive(r)
	if !kind.IsInteger() {
		return errors.New("the message has no integer where the interface declares one")
	}
	switch n := candid.Integer(kind, data); {
	case v.Type() == bigIntType:
		v.Set(reflect.ValueOf(n).Elem())
	case v.CanInt() && n.IsInt64() && !v.OverflowInt(n.Int64()):
		v.SetInt(n.Int64())
	case v.CanUint() && n.IsUint64() && !v.OverflowUint(n.Uint64()):
		v.SetUint(n.Uint64())
	default:
		return fmt.Errorf("%v is out of the range of %v", n, v.Type())
	}
	return nil
}

func (d decoder) time(r candid.Raw, t *candid.Type, v reflect.Value) error {
	read := func(name string, into reflect.Value) error {
		field, err := r.Field(name)
		if err != nil {
			return err
		}
		return integer(field, into)
	}
	if len(t.Fields) == 1 && v.CanInt() {
		return read("time.Duration", v)
	}
	if len(t.Fields) != 2 || v.Type() != timeType {
		return mismatch(v, t)
	}
	var sec, nsec int64
	err := errors.Join(read("time.sec", reflect.ValueOf(&sec).Elem()), read("time.nsec", reflect.ValueOf(&nsec).Elem()))
	v.Set(reflect.ValueOf(time.Unix(sec, nsec).UTC()))
	return err
}

func (d decoder) vec(r candid.Raw, t *candid.Type, v reflect.Value) error {
	if isBytes(v, t) {
		b, err := r.Blob()
		v.SetBytes(bytes.Clone(b))
		return err
	}
	items, err := r.Vec(d.most)
	switch k := v.Kind(); {
	case err != nil:
		return err
	case k == reflect.Map && isPair(t.Elem.Resolved()):
		return d.entries(items, t.Elem.Resolved(), v)
	case k == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	case k != reflect.Array:
		return mismatch(v, t)
	case v.Len() != len(items):
		return fmt.Errorf("%d elements do not match %v", len(items), v.Type())
	}
	for i, item := range items {
		if err := d.value(item, t.Elem, v.Index(i)); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
	}
	return nil
}

func (d decoder) entries(items []candid.Raw, pair *candid.Type, m reflect.Value) error {
	m.Set(reflect.MakeMap(m.Type()))
	for _, item := range items {
		key, value := reflect.New(m.Type().Key()).Elem(), reflect.New(m.Type().Elem()).Elem()
		if err := errors.Join(d.field(item, pair.Fields[0], key), d.field(item, pair.Fields[1], value)); err != nil {
			return err
		}
		if m.MapIndex(key).IsValid() {
			return fmt.Errorf("the key %v occurs twice, which %v cannot hold", key, m.Type())
		}
		m.SetMapIndex(key, value)
	}
	return nil
}

func (d decoder) field(record candid.Raw, f candid.Field, v reflect.Value) error {
	r, err := record.Item(f.ID)
	if err == nil && !clientjson.IsAbsent(r) {
		err = d.value(r, f.Type, v)
	}
	if err != nil {
		return fmt.Errorf("field %s: %w", f, err)
	}
	return nil
}

func (d decoder) record(r candid.Raw, t *candid.Type, v reflect.Value) error {
	indexes, err := pairFields(v.Type(), t)
	for i := 0; err == nil && i < len(indexes); i++ {
		if indexes[i] >= 0 {
			err = d.field(r, t.Fields[i], v.Field(indexes[i]))
		}
	}
	return err
}

func (d decoder) variant(r candid.Raw, t *candid.Type, v reflect.Value) error {
	id, inner, err := r.Case()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id })
	if i < 0 {
		return errors.New("the message has a case that the interface does not declare")
	}
	f := t.Fields[i]
	if v.Kind() == reflect.String && f.Type.Resolved().Kind == candid.Null {
		v.SetString(f.String())
		return nil
	}
	if v.Kind() != reflect.Struct {
		return mismatch(v, t)
	}
	indexes, err := pairFields(v.Type(), t)
	if err != nil {
		return err
	}
	if indexes[i] < 0 || v.Field(indexes[i]).Kind() != reflect.Pointer {
		return fmt.Errorf("%v lacks a pointer for the case %s", v.Type(), f)
	}
	p := v.Field(indexes[i])
	p.Set(reflect.New(p.Type().Elem()))
	return d.value(inner, f.Type, p.Elem())
}
