package exactjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Restore completes unmarshal(text, pointer), which must have succeeded. It gives the strings their bytes that are not
// UTF-8, for which encoding/json has stored U+FFFD.
func Restore(text []byte, pointer any, unmarshal func([]byte, any) error) {
	restorer{unmarshal: unmarshal}.value(bytes.TrimSpace(text), reflect.ValueOf(pointer))
}

// restorer walks a text and the value that has been read from it.
type restorer struct {
	unmarshal func([]byte, any) error // json.Unmarshal, or a decoder with options
}

func (r restorer) value(text []byte, v reflect.Value) {
	if !v.IsValid() || !bytes.Contains(text, []byte(byteEscape)) || shapeOf(v.Type()).unmarshals {
		return
	}

	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString(unquoteBytes(text))
	case kind == reflect.Pointer:
		r.value(text, v.Elem())
	case kind == reflect.Interface && !v.IsNil():
		held := addressable(v.Elem())
		r.value(text, held)
		v.Set(held)
	case kind == reflect.Slice || kind == reflect.Array:
		var items []json.RawMessage
		_ = json.Unmarshal(text, &items)
		for i := 0; i < len(items) && i < v.Len(); i++ {
			r.value(items[i], v.Index(i))
		}
	case kind == reflect.Map:
		r.entries(text, v)
	case kind == reflect.Struct:
		r.fields(text, v)
	}
}

// entries reads the map v again, one entry at a time, since keys that differ in such bytes have become one.
func (r restorer) entries(text []byte, v reflect.Value) {
	v.Set(reflect.MakeMap(v.Type()))
	forEachMember(text, func(name, member []byte) {
		one := reflect.New(v.Type())
		_ = r.unmarshal(fmt.Appendf(nil, "{%s:%s}", name, member), one.Interface())

		for i := one.Elem().MapRange(); i.Next(); {
			key, value := addressable(i.Key()), addressable(i.Value())
			if key.Kind() == reflect.String && !shapeOf(key.Type()).isTextKey {
				key.SetString(unquoteBytes(name))
			}
			r.value(member, value)
			v.SetMapIndex(key, value)
		}
	})
}

func (r restorer) fields(text []byte, v reflect.Value) {
	fields := shapeOf(v.Type()).fields
	members := make([][]byte, len(fields)) // of a repeated name, the last counts
	forEachMember(text, func(quoted, member []byte) {
		name := unquoteBytes(quoted)
		i := slices.IndexFunc(fields, func(f jsonField) bool { return f.name == name })
		if i < 0 {
			i = slices.IndexFunc(fields, func(f jsonField) bool { return strings.EqualFold(f.name, name) })
		}
		if i >= 0 && !fields[i].isQuoted {
			members[i] = member
		}
	})

	for i, f := range fields {
		field, _ := v.FieldByIndexErr(f.index) // below a nil pointer, it is not valid
		r.value(members[i], field)
	}
}

// forEachMember visits the members of a valid JSON object. Their names keep their quotes and escapes.
func forEachMember(object []byte, visit func(name, member []byte)) {
	d := json.NewDecoder(bytes.NewReader(object))
	_, err := d.Token()
	for err == nil && d.More() {
		start := d.InputOffset()
		_, _ = d.Token()
		name := bytes.Trim(object[start:d.InputOffset()], ", \t\r\n")

		var member json.RawMessage
		if err = d.Decode(&member); err == nil {
			visit(name, member)
		}
	}
}

// Unmarshal reads what Marshal has written. It ignores fields that the value lacks.
func Unmarshal(text []byte, pointer any) error {
	if err := json.Unmarshal(text, pointer); err != nil {
		return err
	}
	Restore(text, pointer, json.Unmarshal)
	return nil
}
