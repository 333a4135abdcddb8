package guest

import (
	"errors"
	"reflect"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// sentinel is an exported error of one of the user's packages.
type sentinel struct {
	label      string
	exactNames []string // for a call with codec.ExactSuffix
	err        error
}

// sentinels is not a map, since making one draws a random number.
var sentinels []sentinel

// AddSentinel lets clients ask whether a method's error is err. The generated main package calls it.
func AddSentinel(err error, label string, exactNames ...string) {
	sentinels = append(sentinels, sentinel{label: label, exactNames: exactNames, err: err})
}

// sentinelsOf returns the names of the sentinels that match err.
func sentinelsOf(err error, exact bool) (names []string) {
	for _, s := range sentinels {
		switch {
		case !isSentinel(err, s.err):
		case exact:
			names = append(names, s.exactNames...)
		default:
			names = append(names, s.label)
		}
	}
	return names
}

// isSentinel is errors.Is, except that a panic means no match. A client's question must not undo the method's changes.
func isSentinel(err, target error) bool {
	defer func() { _ = recover() }()
	return errors.Is(err, target)
}

// errorType is an exported error type of one of the user's packages.
type errorType struct {
	key string
	typ reflect.Type
}

var errorTypes []errorType

// AddErrorType lets clients ask for the E in a method's error. The generated main package calls it.
func AddErrorType[E error](key string) {
	errorTypes = append(errorTypes, errorType{key: key, typ: reflect.TypeFor[E]()})
}

// addErrorValues sets answer.Values, with as many values of err as fit into a message of limit bytes.
func addErrorValues(answer *codec.JSONReply, err error, limit int) {
	members := []byte{'{'}
	for _, t := range errorTypes {
		text := t.valueIn(err, limit)
		if text == nil {
			continue
		}

		longer := *answer
		longer.Values = slices.Concat(members, []byte(strconv.Quote(t.key)+":"), text, []byte("}"))
		if len(longer.Append(nil)) <= limit {
			*answer = longer
			members = append(slices.Clone(longer.Values[:len(longer.Values)-1]), ',')
		}
	}
}

// valueIn returns the JSON of the value that errors.As finds in err, or nil. As in isSentinel, a panic means no match.
func (t errorType) valueIn(err error, limit int) []byte {
	defer func() { _ = recover() }()
	target := reflect.New(t.typ).Interface()
	if !errors.As(err, target) {
		return nil
	}
	return JSON.MarshalSmall(target, limit)
}
