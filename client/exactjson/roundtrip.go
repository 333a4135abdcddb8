package exactjson

import (
	"bytes"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// A type's own methods may do anything, and may leave parts of a value out on purpose. So a value is read back only
// where a known mistake is possible, and only the signs of those mistakes count.

// doubt says why the unmarshaler of a type may misread what is written for it.
type doubt uint8

const (
	trusted doubt = iota
	// mixedMethods may come from different embedded types. Then all values suffer, so one is read back.
	mixedMethods
	// roundedPart is an interface or a big.Float. A member that only vanishes is taken for an output of the marshaler.
	roundedPart
	// skippedMarshaler is missing, or needs an address that a copy lacks.
	skippedMarshaler
)

func doubtOf(t reflect.Type) (d doubt) {
	m := methodsOf(t)
	switch {
	case !m.reads():
		return trusted
	case !m.writes():
		return skippedMarshaler
	case t.PkgPath() == "math/big" && t.Name() == "Float", mayBeNullAndSet(t): // a big.Float is read with 64 bits
		d = roundedPart
	case t.Kind() == reflect.Struct && len(embeddedWith(t, func(m methods) bool { return m != methods{} })) > 0:
		d = mixedMethods
	}

	if m.writesJSON {
		visitParts(t, map[reflect.Type]bool{}, func(part reflect.Type, hasAddress bool) {
			own := methodsOf(part)
			if own.reads() && !methodsIn(part).writes() && !(hasAddress && own.writes()) {
				d = skippedMarshaler
			} else if part.Kind() == reflect.Interface {
				d = max(d, roundedPart)
			}
		})
	}
	return d
}

// mayBeNullAndSet reports whether t is like an Optional[*T], which writes null both for nil and for no value.
func mayBeNullAndSet(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || !isGeneric(t) {
		return false
	}

	var hasFlag, hasNilable bool
	for f := range t.Fields() {
		hasFlag = hasFlag || f.Type.Kind() == reflect.Bool
		hasNilable = hasNilable || IsNilable(f.Type)
	}
	return hasFlag && hasNilable
}

// roundTrip reads the JSON of sent back, and returns an error if that shows a change. If reading fails, so will the
// receiver, unless it takes the value as raw JSON.
func (c *checker) roundTrip(sent reflect.Value, s *shape) (err error) {
	t := s.typ

	// Trusted methods can only lose invalid bytes or move a time, and then the whole text has a sign of that.
	isDoubtful := c.isNewDoubt(sent, s)
	if !isDoubtful && s.has&c.wanted&(aString|aHiddenTime) == 0 {
		return nil
	}

	// The sign may be in another part, so look at this part's own text.
	defer func() { _ = recover() }() // of an unmarshaler, which the receiver may never call
	text, err := jsonv2.Marshal(pointerTo(sent), writing)
	mayHaveLost := hasReplacement(text) || (s.has&aTime != 0 && hasZoneOffset(text))
	if err != nil || mayHaveLost {
		text, err = marshalCorrected(pointerTo(sent))
	}
	if err != nil || (!isDoubtful && !mayHaveLost) {
		return err
	}

	// An unmarshaler's own error is no silent change.
	read := reflect.New(t)
	if err := Unmarshal(text, read.Interface()); err != nil {
		if change, isChange := errors.AsType[*changeError](err); isChange {
			return change
		}
		return nil
	}

	if mayHaveLost {
		err = comparison{typ: t, seen: map[[2]any]bool{}}.values(sent, read.Elem())
	}
	if err != nil || !isDoubtful {
		return err
	}
	if mayBeNullAndSet(t) && string(text) == "null" && !sent.IsZero() && read.Elem().IsZero() {
		return changed(t, "its nil value is written as null, which it reads as no value: use an empty value")
	}

	// Unequal values may differ only in what JSON never had, such as a cache. So their texts decide.
	if reflect.DeepEqual(pointerTo(sent), read.Interface()) {
		return nil
	}
	again, err := marshalCorrected(read.Interface())
	if err != nil { // the receiver need never write it
		return nil
	}
	before, after := scalarsOf(text), scalarsOf(again)
	switch lost := firstMissing(before, after); {
	case lost == "":
	case !s.writes():
		return changed(t, "its unmarshaler reads %.100s as another value: give it a marshaler too", lost)
	case s.doubt == skippedMarshaler:
		return changed(t, "its methods change %.100s, since a field's marshaler is skipped: make that a pointer", lost)
	case firstMissing(after, before) != "":
		return changed(t, "its methods change %.100s to %.100s: use another type", lost, firstMissing(after, before))
	}
	return nil
}

// isNewDoubt reports whether the type of v is in doubt, and no value that was read back has answered that for v.
func (c *checker) isNewDoubt(v reflect.Value, s *shape) bool {
	var key any
	switch {
	case s.doubt == trusted:
		return false
	case s.doubt == mixedMethods && v.IsZero():
		return false
	case s.doubt == mixedMethods:
		key = s
	case isScalar(s.typ): // a long list repeats the few values of an enumeration
		key = v.Interface()
	default:
		return true
	}

	if c.readBack[key] {
		return false
	}
	if c.readBack == nil {
		c.readBack = map[any]bool{}
	}
	c.readBack[key] = true
	return true
}

// scalarsOf returns the sorted names, strings, numbers and booleans in valid JSON. Their order does not count, since a
// set may have any. Nor do zero values, which an unmarshaler may replace by defaults.
func scalarsOf(text []byte) (scalars []string) {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), reading)
	for kind := d.PeekKind(); kind != 0; kind = d.PeekKind() {
		if kind != '"' && kind != '0' && kind != 't' {
			_, _ = d.ReadToken()
			continue
		}

		raw, _ := d.ReadValue()
		isZero := string(raw) == "0" || string(raw) == `""` || string(raw) == `"0001-01-01T00:00:00Z"`
		if !isZero {
			scalars = append(scalars, string(raw))
		}
	}
	slices.Sort(scalars)
	return scalars
}

// firstMissing returns the first item of some that all has less often, or "". Both lists are sorted.
func firstMissing(some, all []string) string {
	for _, s := range some {
		i, found := slices.BinarySearch(all, s)
		if !found {
			return s
		}
		all = all[i+1:]
	}
	return ""
}

// comparison finds the changes that writing a value again would not show: bytes that became U+FFFD, and times that have
// moved. It goes only where the unmarshaler has stored something: other unexported fields may lead to data that a lock
// guards.
type comparison struct {
	typ  reflect.Type // of the whole value
	seen map[[2]any]bool
}

func (c comparison) values(sent, read reflect.Value) (err error) {
	if !sent.IsValid() || !read.IsValid() || sent.Type() != read.Type() || read.IsZero() {
		return nil
	}
	t, kind := sent.Type(), sent.Kind()
	if kind == reflect.Pointer || kind == reflect.Map {
		place := [2]any{t, sent.Pointer()}
		if sent.Pointer() == read.Pointer() || c.seen[place] {
			return nil
		}
		c.seen[place] = true
	}
	sent, read = addressable(sent), addressable(read)

	switch isList := kind == reflect.Slice || kind == reflect.Array; {
	case t == rawType: // it keeps such bytes, but not its white space
	case t == timeType:
		before, after := sent.Interface().(time.Time), read.Interface().(time.Time)
		if hasSecondsInZone(before) && !before.Equal(after) && before.Format(timeLayout) == after.Format(timeLayout) {
			return movesTime(c.typ)
		}
	case kind == reflect.String:
		if sent.String() != read.String() && !utf8.ValidString(sent.String()) {
			return notUTF8(c.typ)
		}
	case isList && t.Elem().Kind() == reflect.Uint8:
		if !bytes.Equal(sent.Bytes(), read.Bytes()) && !utf8.Valid(sent.Bytes()) && hasReplacement(read.Bytes()) {
			return notUTF8(c.typ)
		}
	case isList:
		for i := 0; i < sent.Len() && read.Len() > 0 && err == nil; i++ { // items may have become one
			err = c.values(sent.Index(i), read.Index(i%read.Len()))
		}
	case kind == reflect.Pointer || kind == reflect.Interface:
		return c.values(sent.Elem(), read.Elem())
	case kind == reflect.Map:
		for entry := sent.MapRange(); err == nil && entry.Next(); {
			other := read.MapIndex(entry.Key())
			if !other.IsValid() && hasInvalidString(entry.Key()) {
				return notUTF8(c.typ)
			}
			err = c.values(entry.Value(), other)
		}
	case kind == reflect.Struct:
		for i := 0; i < t.NumField() && err == nil; i++ {
			err = c.values(sent.Field(i), read.Field(i))
		}
	}
	return err
}

// hasInvalidString reports whether a map's key has a string that is not UTF-8.
func hasInvalidString(key reflect.Value) (found bool) {
	switch key.Kind() {
	case reflect.String:
		return !utf8.ValidString(key.String())
	case reflect.Interface:
		return hasInvalidString(key.Elem())
	case reflect.Array:
		for i := range key.Len() {
			found = found || hasInvalidString(key.Index(i))
		}
	case reflect.Struct:
		for i := range key.NumField() {
			found = found || hasInvalidString(key.Field(i))
		}
	}
	return found
}
