package exactjson

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"strconv"
)

// reading has the options of json.Unmarshal, except that an array needs its own length.
var reading = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.UnmarshalArrayFromAnyLength(false))

// Unmarshal is json.Unmarshal, except that it keeps the bytes of strings, and returns an error where it would change a
// value: for a list that does not fit its array, or an integer that the float64 in an interface cannot hold.
func Unmarshal(text []byte, pointer any) error { return Decoder{}.Unmarshal(text, pointer) }

// Decoder has the options of json.Decoder.
type Decoder struct {
	// DisallowUnknownFields makes a member without a field an error.
	DisallowUnknownFields bool
	// UseNumber stores a json.Number in an interface, and not a float64.
	UseNumber bool
}

// Unmarshal is the function of that name, with the options of d.
func (d Decoder) Unmarshal(text []byte, pointer any) (err error) {
	unknown := jsonv2.RejectUnknownMembers(d.DisallowUnknownFields)

	// With the hook, decoding takes several times as long. So the text must give a reason for it.
	mayRound := shapeOf(reflect.TypeOf(pointer).Elem()).has&anInterface != 0 && hasLongInteger(text)
	if d.UseNumber || mayRound || HasInvalidStrings(text) {
		defer recoverFromHook(pointer, &err)
		return jsonv2.Unmarshal(text, pointer, reading, unknown, jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(d.read)))
	}
	return jsonv2.Unmarshal(text, pointer, reading, unknown)
}

// read is called with a pointer to each part of a value. It returns errors.ErrUnsupported to leave it to encoding/json.
func (d Decoder) read(in *jsontext.Decoder, pointer any) error {
	v := reflect.ValueOf(pointer).Elem()
	s := shapeOf(v.Type())
	container, read := in.StackIndex(in.StackDepth())
	isKey := container == '{' && read%2 == 0

	switch kind := in.PeekKind(); {
	case s.readsText || (s.readsJSON && !isKey):
		// These can keep the text, or come back here for their parts.
		_, readsStream := pointer.(jsonv2.UnmarshalerFrom)
		keepsText := s.readsJSON && v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
		if !readsStream && !keepsText && HasInvalidStrings(nextValue(in)) {
			return notUTF8(v.Type())
		}

	case kind == '"' && v.Kind() == reflect.String && HasInvalidStrings(nextValue(in)):
		if isQuoted, _ := jsonv2.GetOption(in.Options(), jsonv2.StringifyNumbers); isQuoted {
			return changed(v.Type(), `a string that is not UTF-8 has the option "string": use []byte`)
		}
		raw, _ := in.ReadValue() // Unmarshal has validated the text
		value, err := unquoteBytes(raw)
		v.SetString(value)
		return err

	case kind == '0' && v.Kind() == reflect.Interface && v.NumMethod() == 0 && v.IsNil():
		if d.UseNumber {
			raw, err := in.ReadValue()
			v.Set(reflect.ValueOf(json.Number(raw)))
			return err
		}
		if raw := nextValue(in); IsRounded(raw) {
			return changed(reflect.TypeFor[json.Number](), "the float64 in an interface cannot hold %.100s: send a string, "+
				"or use a concrete type", raw)
		}
	}
	return errors.ErrUnsupported
}

// nextValue returns the text of the value that d would read next. The buffer of Unmarshal's decoder has the whole text.
func nextValue(d *jsontext.Decoder) []byte {
	rest := bytes.TrimLeft(d.UnreadBuffer(), ",: \t\r\n")
	raw, _ := jsontext.NewDecoder(bytes.NewBuffer(rest), reading).ReadValue()
	return raw
}

// exactDigits is the most digits with which every integer fits a float64.
const exactDigits = 15

// hasLongInteger reports whether text has more than exactDigits digits in a row that are no fraction.
func hasLongInteger(text []byte) bool {
	start := 0
	for i, b := range text {
		if b < '0' || b > '9' {
			start = i + 1
		} else if i-start == exactDigits && (start == 0 || text[start-1] != '.') {
			return true
		}
	}
	return false
}

// IsRounded reports whether a JSON number is an integer that no float64 equals.
func IsRounded(number []byte) bool {
	if len(number) <= exactDigits || bytes.ContainsAny(number, ".eE") {
		return false
	}
	f, _ := strconv.ParseFloat(string(number), 64) // out of range, it is infinite
	return strconv.FormatFloat(f, 'f', 0, 64) != string(number)
}
