package protocall

import (
	"encoding/json"
	"reflect"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// Messages implements jsoncall.Messages.
type Messages struct{}

// Unmarshal sets v, which is zero.
func (m Messages) Unmarshal(text []byte, v reflect.Value) error {
	t := v.Type()
	switch t.Kind() {
	case reflect.Struct:
		return protojson.Unmarshal(text, v.Addr().Interface().(proto.Message))

	case reflect.Pointer:
		// null is a nil pointer, unless the message has a meaning for it, as a google.protobuf.Value does.
		v.Set(reflect.New(t.Elem()))
		err := m.Unmarshal(text, v.Elem())
		if err != nil && string(text) == "null" {
			v.SetZero()
			return nil
		}
		return err

	case reflect.Slice:
		var items []json.RawMessage
		if err := json.Unmarshal(text, &items); err != nil || items == nil {
			return err
		}
		v.Set(reflect.MakeSlice(t, len(items), len(items)))
		for i, item := range items {
			if err := m.Unmarshal(item, v.Index(i)); err != nil {
				return err
			}
		}
		return nil
	}
	return m.unmarshalMap(text, v)
}

func (m Messages) unmarshalMap(text []byte, v reflect.Value) error {
	t := v.Type()
	members := reflect.New(rawMap(t))
	if err := json.Unmarshal(text, members.Interface()); err != nil || members.Elem().IsNil() {
		return err
	}

	v.Set(reflect.MakeMap(t))
	for key, member := range members.Elem().Seq2() {
		value := reflect.New(t.Elem()).Elem()
		if err := m.Unmarshal(member.Bytes(), value); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return nil
}

// rawMap returns a map type with the keys of t, which leaves their conversion to encoding/json.
func rawMap(t reflect.Type) reflect.Type {
	return reflect.MapOf(t.Key(), reflect.TypeFor[json.RawMessage]())
}

// Marshal returns v in compact JSON.
func (m Messages) Marshal(v reflect.Value) ([]byte, error) {
	if v.Kind() != reflect.Struct && v.IsNil() {
		return []byte("null"), nil
	}

	switch v.Kind() {
	case reflect.Pointer:
		return m.Marshal(v.Elem())

	case reflect.Slice:
		items := make([]json.RawMessage, v.Len())
		for i := range items {
			var err error
			if items[i], err = m.Marshal(v.Index(i)); err != nil {
				return nil, err
			}
		}
		return json.Marshal(items)

	case reflect.Map:
		members := reflect.MakeMap(rawMap(v.Type()))
		for key, value := range v.Seq2() {
			text, err := m.Marshal(value)
			if err != nil {
				return nil, err
			}
			members.SetMapIndex(key, reflect.ValueOf(json.RawMessage(text)))
		}
		return json.Marshal(members.Interface())
	}
	return marshalMessage(v)
}

func marshalMessage(v reflect.Value) ([]byte, error) {
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}

	text, err := protojson.Marshal(v.Addr().Interface().(proto.Message))
	if err != nil {
		return nil, err
	}
	return json.Marshal(json.RawMessage(text)) // protojson varies its white space on purpose
}
