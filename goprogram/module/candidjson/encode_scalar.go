package candidjson

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

func (e *encoder) fromBool(b bool, t *candid.Type) error {
	switch {
	case t.Kind != candid.Bool:
		return mismatch(strconv.FormatBool(b), t)
	case b:
		e.out = append(e.out, 1)
	default:
		e.out = append(e.out, 0)
	}
	return nil
}

func (e *encoder) fromString(s string, t *candid.Type) error {
	switch {
	case !takesString(t):
		return mismatch("a string", t)
	case t.Kind == candid.Text:
		e.out = append(binary.AppendUvarint(e.out, uint64(len(s))), s...)
	case clientjson.IsBlob(t):
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			return fmt.Errorf("bytes are written in base64: %w", err)
		}
		e.out = append(binary.AppendUvarint(e.out, uint64(len(b))), b...)
	case t.Kind == candid.Principal:
		return e.fromCandid("principal "+candid.Quote([]byte(s)), t)
	default:
		return e.fromTime(s, t)
	}
	return nil
}

// fromTime writes one of Go's or protobuf's types for times and durations.
func (e *encoder) fromTime(s string, t *candid.Type) error {
	if !isDuration(t) {
		if at, err := time.Parse(time.RFC3339Nano, s); err == nil {
			e.instant(t, at.Unix(), int64(at.Nanosecond()))
			return nil
		}
	}

	switch d, err := time.ParseDuration(s); {
	case isDuration(t) && err != nil:
		return fmt.Errorf(`%q is no duration: want one such as "1m30s"`, s)
	case isDuration(t):
		e.fixed(uint64(d), 64)
	case t.IsGoTime():
		return fmt.Errorf(`%q is no time: want one such as "2030-01-31T12:00:00Z"`, s)
	case err != nil:
		return errors.New(`want a time such as "2030-01-31T12:00:00Z", a duration such as "90s", or seconds and nanos`)
	default:
		e.instant(t, int64(d/time.Second), int64(d%time.Second))
	}
	return nil
}

// instant writes a record of seconds in 64 bits and nanoseconds in 32.
func (e *encoder) instant(t *candid.Type, seconds, nanoseconds int64) {
	for _, f := range t.Fields {
		if f.Type.Resolved().Kind == candid.Int64 {
			e.fixed(uint64(seconds), 64)
		} else {
			e.fixed(uint64(nanoseconds), 32)
		}
	}
}

func (e *encoder) fixed(word uint64, bits int) {
	e.out = binary.LittleEndian.AppendUint64(e.out, word)[:len(e.out)+bits/8]
}

func (e *encoder) fromNumber(number string, t *candid.Type) error {
	switch {
	case t.Kind.IsInteger():
		return e.fromInteger(number, t)
	case isFloat(t):
		return e.fromFloat(number, t)
	case isDuration(t): // encoding/json writes a duration as nanoseconds
		return e.fromTime(number+"ns", t)
	case t.GoExamples() != nil: // such as a decimal; the number keeps all its digits
		return e.fromString(number, t)
	case t.Kind == candid.Text:
		return fmt.Errorf("want a string: write %q in quotes", number)
	}
	return mismatch("a number", t)
}

func (e *encoder) fromInteger(number string, t *candid.Type) (err error) {
	var word uint64
	bits, name := t.Kind.Bits(), "uint"
	switch {
	case strings.ContainsAny(number, ".eE"):
		return mismatch(number, t)
	case bits == 0: // no Go type
		return e.fromCandid(number, t)
	case number == "-0":
	case t.Kind.Signed():
		var n int64
		n, err = strconv.ParseInt(number, 10, bits)
		word, name = uint64(n), "int"
	default:
		word, err = strconv.ParseUint(number, 10, bits)
	}
	if err != nil {
		return fmt.Errorf("%s does not fit into %s%d", number, name, bits)
	}
	e.fixed(word, bits)
	return nil
}

func (e *encoder) fromFloat(number string, t *candid.Type) error {
	switch f, err := strconv.ParseFloat(number, floatBits(t)); {
	case err != nil:
		return fmt.Errorf("%s is no %s", number, t.Kind)
	case t.Kind == candid.Float32:
		e.fixed(uint64(math.Float32bits(float32(f))), 32)
	default:
		e.fixed(math.Float64bits(f), 64)
	}
	return nil
}

func floatBits(t *candid.Type) int {
	if t.Kind == candid.Float32 {
		return 32
	}
	return 64
}

// fromCandid writes a single value that is given in Candid's text, for the types that no Go package has.
func (e *encoder) fromCandid(text string, t *candid.Type) error {
	types := []*candid.Type{t}
	message, err := candid.Encode("("+text+")", types)
	if err != nil {
		for errors.Unwrap(err) != nil {
			err = errors.Unwrap(err) // it names a position in a text that the user has not seen
		}
		return err
	}
	e.out = append(e.out, message[len(candid.Header(types)):]...)
	return nil
}
