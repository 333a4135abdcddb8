package exactjson

import (
	"encoding"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// changeError says that a value would not arrive equal.
type changeError struct {
	typ reflect.Type
	why string // with the remedy
}

func (e *changeError) Error() string { return fmt.Sprintf("JSON would change a %v: %s", e.typ, e.why) }

func changed(t reflect.Type, format string, args ...any) error {
	return &changeError{typ: t, why: fmt.Sprintf(format, args...)}
}

func notUTF8(t reflect.Type) error {
	return changed(t, "its marshaling methods cannot keep a string that is not UTF-8: use []byte")
}

// checker walks the parts of a value that encoding/json has written, which therefore have no cycle.
type checker struct {
	// wanted has the traits that can matter for this text.
	wanted traits
	// inRoundTrip is set below a value that was read back, which covers its parts.
	inRoundTrip bool
	// readBack has the scalars, and the types with the doubt mixedMethods, that were read back.
	readBack map[any]bool

	// needsCorrection is the result: the value needs a corrector.
	needsCorrection bool
}

// value returns an error if v, which has the shape s, would change on its way.
func (c *checker) value(v reflect.Value, s *shape) error {
	if s.has&c.wanted == 0 {
		return nil
	}
	if s.typ == timeType {
		c.needsCorrection = c.needsCorrection || hasSecondsInZone(*pointerTo(v).(*time.Time))
		return nil
	}

	if s.reads() && !c.inRoundTrip {
		if err := c.roundTrip(addressable(v), s); err != nil {
			return err
		}
		c.inRoundTrip = true
		defer func() { c.inRoundTrip = false }()
	}

	switch kind := v.Kind(); {
	case s.writes():
		c.checkTimes(v, s)
		return checkInheritedMarshaler(v, s)
	case kind == reflect.String:
		c.checkString(v.String())
	case kind == reflect.Interface:
		return c.dynamic(v.Interface())
	case kind == reflect.Pointer && !v.IsNil():
		if IsNilable(s.elem.typ) && v.Elem().IsNil() && !s.elem.writes() {
			return changed(s.typ, "a pointer to nil arrives as a nil pointer: point to an empty value")
		}
		return c.value(v.Elem(), s.elem)
	case kind == reflect.Slice || kind == reflect.Array:
		return c.list(v, s.elem)
	case kind == reflect.Map:
		return c.entries(v, s)
	case kind == reflect.Struct:
		return c.fields(addressable(v), s)
	}
	return nil
}

func (c *checker) checkString(s string) {
	c.needsCorrection = c.needsCorrection || (c.wanted&aString != 0 && !utf8.ValidString(s))
}

// checkTimes looks for the times that the marshaler of v would move.
func (c *checker) checkTimes(v reflect.Value, s *shape) {
	c.needsCorrection = c.needsCorrection || (s.has&c.wanted&aTime != 0 && movedTimes(v) != nil)
}

// dynamic is value for the content of an interface. The types that encoding/json itself stores need no reflection.
func (c *checker) dynamic(held any) error {
	switch held := held.(type) {
	case nil, bool, int, int64:
	case float64:
		c.needsCorrection = c.needsCorrection || NeedsExponent(held)
	case string:
		c.checkString(held)
	case []any:
		for _, item := range held {
			if err := c.dynamic(item); err != nil {
				return err
			}
		}
	case map[string]any:
		for key, item := range held {
			c.checkString(key)
			if err := c.dynamic(item); err != nil {
				return err
			}
		}
	default:
		// An interface does not keep the type, so a pointer in it stands for its target.
		if target := reflect.Indirect(reflect.ValueOf(held)); target.IsValid() {
			return c.value(target, shapeOf(target.Type()))
		}
	}
	return nil
}

func (c *checker) list(v reflect.Value, elem *shape) error {
	for i := 0; i < v.Len() && elem.has&c.wanted != 0; i++ {
		if err := c.value(v.Index(i), elem); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) entries(v reflect.Value, s *shape) error {
	if err := c.keys(v, s.key); err != nil || s.elem.has&c.wanted == 0 {
		return err
	}

	item := reflect.New(s.elem.typ).Elem()
	for entry := v.MapRange(); entry.Next(); {
		item.SetIterValue(entry)
		if err := c.value(item, s.elem); err != nil {
			return err
		}
	}
	return nil
}

// keys returns an error if a key of the map v would arrive as another one.
func (c *checker) keys(v reflect.Value, s *shape) error {
	t := s.typ
	if t.Kind() == reflect.Pointer {
		s = s.elem
	}
	if s.methods == (methods{}) && t.Kind() != reflect.Interface {
		if t.Kind() == reflect.String && c.wanted&aString != 0 {
			for _, key := range v.MapKeys() {
				c.checkString(key.String())
			}
		}
		return nil
	}

	names := make([]string, 0, v.Len())
	for _, key := range v.MapKeys() {
		if t.Kind() == reflect.Interface { // as in data from YAML
			key = reflect.Indirect(key.Elem())
			s = shapeOf(key.Type())
		}
		name, err := checkedKeyName(pointerTo(reflect.Indirect(key)), s)
		if err != nil {
			return err
		}
		names = append(names, name)
		c.checkString(name)
		c.checkTimes(key, s)

		// With the options for writing, encoding/json/v2 calls methods that encoding/json ignores on a key.
		isOneWayString := key.Kind() == reflect.String && s.writesText && !s.readsText
		c.needsCorrection = c.needsCorrection || isOneWayString || (s.writesJSON && key.Type() != timeType)
	}

	slices.Sort(names)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			return changed(v.Type(), "two keys are both written as %.100q", names[i])
		}
	}
	return nil
}

// checkedKeyName is keyName, or returns an error if the key would arrive as another one.
func checkedKeyName(pointer any, s *shape) (string, error) {
	name, err := keyName(pointer, s)
	if err == nil && s.readsText && !s.writesText && !isReadAs(name, reflect.ValueOf(pointer).Elem()) {
		return "", changed(s.typ, "UnmarshalText reads the key %.100q as another one: add MarshalText", name)
	}
	return name, err
}

// isReadAs reports whether the UnmarshalText of a map's key makes that key of name, or fails, as the receiver's will.
func isReadAs(name string, key reflect.Value) bool {
	read := reflect.New(key.Type())
	reader, isReader := read.Interface().(encoding.TextUnmarshaler)
	return !isReader || reader.UnmarshalText([]byte(name)) != nil || read.Elem().Equal(key)
}

func (c *checker) fields(v reflect.Value, s *shape) error {
	for i := range s.fields {
		f := &s.fields[i]
		if f.omission == "" && !f.isFallback && f.shape.has&c.wanted == 0 {
			continue
		}
		part, err := v.FieldByIndexErr(f.index)
		if isBelowNilPointer := err != nil; isBelowNilPointer || (part.IsZero() && !f.losesPointer) {
			continue
		}
		part = addressable(part)

		switch {
		case f.omission != "":
			err = changed(v.Type(), "the field %s is left out, since %s", f.path, f.omission)
		case (f.omitEmpty && IsEmpty(part)) || (f.omitZero && IsZero(pointerTo(part))):
			continue
		case f.isFallback:
			err = checkFallback(s, f, reflect.Indirect(part))
		}
		if err == nil {
			err = c.value(part, f.shape)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// IsEmpty reports whether the option omitempty omits v.
func IsEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String, reflect.Slice, reflect.Array, reflect.Map:
		return v.Len() == 0
	}
	return (isScalar(v.Type()) || IsNilable(v.Type())) && v.IsZero()
}

// IsZero reports whether the option omitzero omits the value that pointer points to.
func IsZero(pointer any) bool {
	type zeroer interface{ IsZero() bool }
	if own, hasMethod := pointer.(zeroer); hasMethod {
		return own.IsZero()
	}

	// The method of a pointer or an interface is never called on nil.
	v := reflect.ValueOf(pointer).Elem()
	if IsNilable(v.Type()) && implements[zeroer](v.Type()) {
		held := reflect.ValueOf(v.Interface())
		return !reflect.Indirect(held).IsValid() || held.Interface().(zeroer).IsZero()
	}
	return v.IsZero()
}

// checkFallback returns an error if a member in v, the field f of the struct s, would not arrive in that field.
func checkFallback(s *shape, f *field, v reflect.Value) error {
	t := s.typ
	var names []string
	if v.Kind() == reflect.Map {
		for _, key := range v.MapKeys() {
			names = append(names, key.String())
		}
	} else {
		var members map[string]jsontext.Value
		_ = jsonv2.Unmarshal(v.Bytes(), &members, reading) // it has been written, so it is an object or empty
		names = slices.Collect(maps.Keys(members))
	}

	for _, name := range names {
		if !utf8.ValidString(name) {
			return changed(t, "a key of the embedded %s is not UTF-8: remove the option embed", f.path)
		}
		for _, other := range s.fields {
			if !other.isFallback && strings.EqualFold(other.name, name) {
				return changed(t, "the key %.100q of the embedded %s would be read as the field %s", name, f.path, other.path)
			}
		}
	}
	return nil
}
