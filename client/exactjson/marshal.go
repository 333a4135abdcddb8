package exactjson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"
)

// writing has the options of json.Marshal, except that a marshaler needs no addressable value.
var writing = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.CallMethodsWithLegacySemantics(false))

var rawType = reflect.TypeFor[jsontext.Value]()

// Marshal returns the JSON of the value that pointer points to, or an error if Unmarshal would read another value.
func Marshal(pointer any) ([]byte, error) {
	v := reflect.ValueOf(pointer).Elem()

	// The error may be that of a map's key, which the corrections write in another way.
	text, plainErr := jsonv2.Marshal(pointer, writing)
	if plainErr != nil {
		var err error
		if text, err = marshalCorrected(pointer); err != nil {
			return nil, err
		}
	}

	s := shapeOf(v.Type())
	c := checker{wanted: anInterface | aSilentChange}
	if s.has&(aString|anInterface) != 0 && (plainErr != nil || hasReplacement(text)) {
		c.wanted |= aString
	}
	if s.has&(aTime|anInterface) != 0 && hasZoneOffset(text) {
		c.wanted |= aTime | aHiddenTime
	}
	if err := c.value(v, s); err != nil {
		return nil, err
	}
	if c.needsCorrection && plainErr == nil {
		return marshalCorrected(pointer)
	}
	return text, nil
}

// marshalCorrected is Marshal without the checks. It takes several times as long as encoding/json.
func marshalCorrected(pointer any) ([]byte, error) {
	// encoding/json replaces unpaired surrogates in the keys that it sorts. So a marker stands for them until the end. If
	// the value contains the marker too, there are more than were written.
	for attempt := 0; ; attempt = attempt*31 + 1 {
		c := corrector{marker: "\ufdd0" + strconv.Itoa(attempt) + "\ufdd1"}
		text, err := jsonv2.Marshal(pointer, writing, jsonv2.WithMarshalers(jsonv2.MarshalToFunc(c.write)))
		if err != nil || c.marked == 0 {
			return text, withoutHook(err)
		}
		if bytes.Count(text, []byte(c.marker)) <= c.marked {
			return bytes.ReplaceAll(text, []byte(c.marker), []byte(byteEscape)), nil
		}
	}
}

// withoutHook returns the corrector's own error, if err wraps one.
func withoutHook(err error) error {
	if change, isChange := errors.AsType[*changeError](err); isChange {
		return change
	}
	return err
}

// corrector writes the few values that encoding/json would change.
type corrector struct {
	marker string
	// marked counts the markers that were written.
	marked int
}

// write is called with a pointer to each part of a value. It returns errors.ErrUnsupported to leave it to encoding/json.
func (c *corrector) write(e *jsontext.Encoder, pointer any) error {
	v := reflect.ValueOf(pointer).Elem()
	s := shapeOf(v.Type())
	container, written := e.StackIndex(e.StackDepth())

	switch {
	case container == '{' && written%2 == 0 && s.methods != methods{}:
		name, err := keyName(v, s)
		if err != nil {
			return err
		}
		return c.writeString(e, name)

	case s.writes():
		if s.has&aTime == 0 {
			break
		}
		moved := movedTimes(v)
		if moved == nil {
			break
		}
		text, err := marshalInUTC(pointer, moved)
		if err != nil {
			return err
		}
		return e.WriteValue(text)

	case v.Kind() == reflect.String && !utf8.ValidString(v.String()):
		if isQuoted, _ := jsonv2.GetOption(e.Options(), jsonv2.StringifyNumbers); isQuoted {
			return changed(v.Type(), `a string that is not UTF-8 has the option "string": use []byte`)
		}
		return c.writeString(e, v.String())

	case v.Kind() == reflect.Interface && isLargeFloat(v.Interface()):
		return e.WriteValue(strconv.AppendFloat(nil, v.Elem().Float(), 'e', -1, 64))
	}
	return errors.ErrUnsupported
}

// writeString writes s, with the marker and two hexadecimal digits for each byte that is not UTF-8.
func (c *corrector) writeString(e *jsontext.Encoder, s string) error {
	const digits = "0123456789abcdef"
	var valid []byte
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && size == 1 {
			valid = append(append(valid, c.marker...), digits[s[0]>>4], digits[s[0]&15])
			c.marked++
		} else {
			valid = append(valid, s[:size]...)
		}
		s = s[size:]
	}
	return e.WriteToken(jsontext.String(string(valid)))
}

// isLargeFloat reports whether encoding/json would write v as an integer, and maybe with other digits than it has.
func isLargeFloat(v any) bool {
	f, isFloat := v.(float64)
	return isFloat && 1<<53 < math.Abs(f) && math.Abs(f) < 1e21
}

// keyName returns the name of a map's key. As in encoding/json, methods for JSON have no effect on it.
func keyName(key reflect.Value, s *shape) (string, error) {
	key = reflect.Indirect(key)
	switch {
	case key.Kind() == reflect.String && !(s.writesText && s.readsText):
		return key.String(), nil
	case s.writesText:
		return keyText(key, s)
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10), nil
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10), nil
	case key.CanFloat():
		return strconv.FormatFloat(key.Float(), 'f', -1, key.Type().Bits()), nil
	}
	return "", fmt.Errorf("%v cannot be a map's key in JSON: give it MarshalText and UnmarshalText", key.Type())
}

func keyText(key reflect.Value, s *shape) (_ string, err error) {
	var text []byte
	switch writer := pointerTo(key).(type) {
	case encoding.TextAppender:
		text, err = writer.AppendText(nil)
	case encoding.TextMarshaler:
		text, err = writer.MarshalText()
	}

	var moved []time.Time
	if s.has&aTime != 0 {
		moved = movedTimes(key)
	}
	switch {
	case err != nil:
		return "", err
	case !utf8.Valid(text):
		return "", notUTF8(key.Type())
	case len(moved) == 1 && string(text) == moved[0].Format(timeLayout):
		return moved[0].UTC().Format(timeLayout), nil
	}
	return string(text), nil
}
