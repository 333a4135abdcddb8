package command

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"fmt"
	"go/token"
	"reflect"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
)

// Entries reads and writes the commands of a method whose only parameter is a byte slice, such as the data of a
// raft.FSM's entry. It needs no module, and is safe for concurrent use.
type Entries struct {
	// Forms has those for the known kinds of command.
	Forms []*Form

	// isComplete is set if the types of all commands were found.
	isComplete bool
}

// NewEntries prepares the forms of m, which may be nil.
func NewEntries(m *Method) *Entries {
	e := &Entries{}
	if m == nil {
		return e
	}

	e.isComplete = m.Unknown == ""
	for _, f := range m.Forms {
		isValid := f.Params.isValid("") && len(f.Params.Fields) == 1 && f.Params.toPlain().Fields[0].Shape.Kind == Bytes
		if isValid && !f.Other {
			f.free = freeSignature(f.Params.free())
			e.Forms = append(e.Forms, f)
		}
	}
	return e
}

// Read returns the position in Forms of a command's form, and the command as in Put{Key: "a"}. It returns -1 and "" for
// other data, and for gob with a field that is an interface. The text lacks the fields that the form lacks, and in gob
// the lists and maps of interfaces.
func (e *Entries) Read(data []byte) (form int, text string) {
	form, value := e.decode(data)
	if form < 0 {
		return form, ""
	}
	return form, e.Forms[form].Params.Fields[0].Shape.text(value, calltext.Quoted)
}

// Typed is like Read, but returns the command as an argument of its form's Types.
func (e *Entries) Typed(data []byte) (form int, typed []byte) {
	form, value := e.decode(data)
	if form < 0 {
		return form, nil
	}
	return form, e.Forms[form].free.encode([]any{[]any{value}})
}

// Data is the inverse of Typed. It returns nil for an argument of other types.
func (e *Entries) Data(form int, typed []byte) []byte {
	f := e.Forms[form]
	values := f.free.decode(typed)
	if values == nil {
		return nil
	}
	return []byte(f.Params.toWire(values[0]).([]any)[0].(string))
}

// IsWhole reports whether each argument of a form gives a well-formed command. If the type of a part of it was not
// found, any plain bytes in it may stand for it.
func (e *Entries) IsWhole(form int) bool {
	return e.isComplete || e.Forms[form].IsKnown || !e.Forms[form].Params.hasPlainBytes()
}

func (s *Shape) hasPlainBytes() bool {
	if s == nil {
		return false
	}
	isPlain := s.Kind == Bytes && s.Len == 0 || s.Format == Verbatim && len(s.Fields) > 0
	return isPlain || s.Elem.hasPlainBytes() ||
		slices.ContainsFunc(s.Fields, func(f Field) bool { return f.Shape.hasPlainBytes() })
}

// decode is like Read, but returns the free value.
func (e *Entries) decode(data []byte) (form int, value any) {
	for _, how := range []match{anyEncoding, anyFormat} {
		for i, f := range e.Forms {
			if value, ok := f.Params.Fields[0].Shape.fromWire(string(data), how); ok {
				return i, value
			}
		}
	}
	return -1, nil
}

// decodeAnyGob is like decodeGob, for the stream of a gob.Encoder. Package gob matches fields by their names, so it can
// decode into types that are made from the shapes.
func decodeAnyGob(fields []Field, data []byte) (values []any) {
	d := gob.NewDecoder(bytes.NewReader(data))
	for _, f := range fields {
		t := gobType(f.Shape)
		if t == nil {
			return nil
		}
		v := reflect.New(t)
		if d.DecodeValue(v) != nil {
			return nil
		}
		values = append(values, gobValue(f.Shape, v.Elem()))
	}
	return values
}

var gobBasicTypes = map[Kind]reflect.Type{Bool: reflect.TypeFor[bool](), Int: reflect.TypeFor[int64](),
	Duration: reflect.TypeFor[int64](), Uint: reflect.TypeFor[uint64](), Float: reflect.TypeFor[float64](),
	String: reflect.TypeFor[string](), Bytes: reflect.TypeFor[[]byte](), Time: reflect.TypeFor[time.Time]()}

// gobType returns a type that receives the values of a plain shape, or nil. An interface has none, since gob would need
// its types in the registry of the whole process.
func gobType(s *Shape) reflect.Type {
	switch {
	case s.Kind == Bytes && s.Len > 0:
		return reflect.ArrayOf(s.Len, reflect.TypeFor[byte]())
	case s.Kind == Struct:
		var fields []reflect.StructField
		for _, f := range s.Fields {
			if t := gobType(f.Shape); t != nil && token.IsExported(f.Wire) {
				fields = append(fields, reflect.StructField{Name: f.Wire, Type: t})
			}
		}
		return reflect.StructOf(fields)
	case s.Kind == Map:
		key, elem := gobType(s.Elem.Fields[0].Shape), gobType(s.Elem.Fields[1].Shape)
		if key == nil || elem == nil || !key.Comparable() {
			return nil
		}
		return reflect.MapOf(key, elem)
	case s.Elem == nil:
		return gobBasicTypes[s.Kind]
	}

	switch elem := gobType(s.Elem); {
	case elem == nil:
		return nil
	case s.Kind == Pointer:
		return reflect.PointerTo(elem)
	case s.Len > 0:
		return reflect.ArrayOf(s.Len, elem)
	default:
		return reflect.SliceOf(elem)
	}
}

// gobValue converts a value of gobType(s). An invalid v stands for a field that the type lacks.
func gobValue(s *Shape, v reflect.Value) any {
	if !v.IsValid() {
		return s.zero()
	}

	items := []any{}
	switch s.Kind {
	case Pointer:
		if v.IsNil() {
			return nil
		}
		return gobValue(s.Elem, v.Elem())
	case Bytes:
		data := make([]byte, v.Len())
		reflect.Copy(reflect.ValueOf(data), v)
		return string(data)
	case Struct:
		for _, f := range s.Fields {
			items = append(items, gobValue(f.Shape, v.FieldByName(f.Wire)))
		}
	case List:
		for _, item := range v.Seq2() {
			items = append(items, gobValue(s.Elem, item))
		}
	case Map:
		for key, elem := range v.Seq2() {
			items = append(items, []any{gobValue(s.Elem.Fields[0].Shape, key), gobValue(s.Elem.Fields[1].Shape, elem)})
		}
		keyText := func(entry any) string { return fmt.Sprint(entry.([]any)[0]) }
		slices.SortFunc(items, func(a, b any) int { return cmp.Compare(keyText(a), keyText(b)) })
	default:
		return v.Interface()
	}
	return items
}
