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
	"strings"
	"time"
	"unicode/utf8"
)

// writing has the options of json.Marshal, except that a marshaler needs no addressable value.
var writing = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.CallMethodsWithLegacySemantics(false))

var rawType = reflect.TypeFor[jsontext.Value]()

// Marshal returns the JSON of the value that pointer points to, or an error if Unmarshal would read another value.
func Marshal(pointer any) ([]byte, error) {
	return new(Parts).marshal(pointer, shapeOf(reflect.TypeOf(pointer).Elem()))
}

// Parts serves an encoder that writes one value part by part. It remembers what it has checked, since the parts of a
// large value are much alike. The zero value is ready for use.
type Parts struct {
	checker checker
	shapes  []*shape // of the parts so far, which are quicker to search than the cache
}

// Marshal is the function of that name.
func (p *Parts) Marshal(pointer any) ([]byte, error) {
	return p.marshal(pointer, p.shapeOf(reflect.TypeOf(pointer).Elem()))
}

func (p *Parts) marshal(pointer any, s *shape) ([]byte, error) {
	// The error may be that of a map's key, which the corrections write in another way.
	text, plainErr := jsonv2.Marshal(pointer, writing)
	if plainErr != nil {
		var err error
		if text, err = marshalCorrected(pointer); err != nil {
			return nil, err
		}
	}

	if err := p.check(pointer, s, text, plainErr != nil); err != nil {
		return nil, err
	}
	if p.checker.needsCorrection && plainErr == nil {
		return marshalCorrected(pointer)
	}
	return text, nil
}

// Accepts reports whether Marshal would return text for a pointer to a t, given that encoding/json does.
func (p *Parts) Accepts(pointer any, t reflect.Type, text []byte) bool {
	return p.check(pointer, p.shapeOf(t), text, false) == nil && !p.checker.needsCorrection
}

// KeyName returns the name that Marshal writes for a map's key that has marshaling methods, given its address.
func (p *Parts) KeyName(pointer any) (string, error) {
	return checkedKeyName(pointer, p.shapeOf(reflect.TypeOf(pointer).Elem()))
}

// check runs the checker on a value, as far as its text gives a reason. A corrected text has no U+FFFD for an invalid
// byte.
func (p *Parts) check(pointer any, s *shape, text []byte, isCorrected bool) error {
	c := &p.checker
	c.needsCorrection = false
	c.wanted = anInterface | aSilentChange
	if s.has&(aString|anInterface) != 0 && (isCorrected || hasReplacement(text)) {
		c.wanted |= aString
	}
	if s.has&(aTime|anInterface) != 0 && hasZoneOffset(text) {
		c.wanted |= aTime | aHiddenTime
	}

	// Most parts end here, and reflection would cost more than their text.
	if s.has&c.wanted == 0 {
		return nil
	}
	err := c.value(reflect.ValueOf(pointer).Elem(), s)
	if err != nil {
		c.readBack = nil // it has the value that failed
	}
	return err
}

func (p *Parts) shapeOf(t reflect.Type) *shape {
	for _, s := range p.shapes {
		if s.typ == t {
			return s
		}
	}
	s := shapeOf(t)
	p.shapes = append(p.shapes, s)
	return s
}

// marshalCorrected is Marshal without the checks. It takes several times as long as encoding/json.
func marshalCorrected(pointer any) (_ []byte, err error) {
	defer recoverFromHook(pointer, &err)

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

// recoverFromHook is deferred by a conversion with a hook. encoding/json/v2 panics when it would pass the hook an
// embedded struct that is unexported and has a name in its tag.
func recoverFromHook(pointer any, err *error) {
	cause := recover()
	if text, _ := cause.(string); strings.HasPrefix(text, "reflect.TypeAssert:") {
		*err = changed(reflect.TypeOf(pointer).Elem(), "an embedded struct with a name in its tag is unexported: export it")
	} else if cause != nil {
		panic(cause)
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
		name, err := keyName(pointer, s)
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

	case v.Kind() == reflect.Interface:
		if f, isFloat := v.Interface().(float64); isFloat && NeedsExponent(f) {
			return e.WriteValue(strconv.AppendFloat(nil, f, 'e', -1, 64))
		}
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

// NeedsExponent reports whether encoding/json would write f as an integer, and maybe with other digits than it has.
func NeedsExponent(f float64) bool { return 1<<53 < math.Abs(f) && math.Abs(f) < 1e21 }

// keyName returns the name of a map's key, given its address. As in encoding/json, methods for JSON have no effect.
func keyName(pointer any, s *shape) (string, error) {
	key := reflect.ValueOf(pointer).Elem()
	switch {
	case key.Kind() == reflect.String && !(s.writesText && s.readsText):
		return key.String(), nil
	case s.writesText:
		return keyText(pointer, s)
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10), nil
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10), nil
	case key.CanFloat():
		return strconv.FormatFloat(key.Float(), 'f', -1, key.Type().Bits()), nil
	}
	return "", fmt.Errorf("%v cannot be a map's key in JSON: give it MarshalText and UnmarshalText", key.Type())
}

func keyText(pointer any, s *shape) (_ string, err error) {
	var text []byte
	switch writer := pointer.(type) {
	case encoding.TextAppender:
		text, err = writer.AppendText(nil)
	case encoding.TextMarshaler:
		text, err = writer.MarshalText()
	}

	var moved []time.Time
	if s.has&aTime != 0 {
		moved = movedTimes(reflect.ValueOf(pointer).Elem())
	}
	switch {
	case err != nil:
		return "", err
	case !utf8.Valid(text):
		return "", notUTF8(s.typ)
	case len(moved) == 1 && string(text) == moved[0].Format(timeLayout):
		return moved[0].UTC().Format(timeLayout), nil
	}
	return string(text), nil
}
