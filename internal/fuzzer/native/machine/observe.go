package machine

import (
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/probe"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// capture returns the state after the last call.
func (s *server) capture() *protocol.State {
	if early := s.early; early != nil {
		s.early = nil
		return early
	}
	settle()
	return s.readState()
}

// settle lets the machine's other goroutines run, until they are likely to be blocked.
func settle() {
	const yields = 10
	for range yields {
		runtime.Gosched()
	}
}

func (s *server) readState() *protocol.State {
	memory, survey := s.Rule.Read(s.current.fsm)
	variables, surveys := s.readVariables()
	text, _ := json.Marshal(append(surveys, survey)) // its fields always marshal
	return &protocol.State{Image: image.Encode(memory), Variables: image.Encode(variables), Surveys: text}
}

// readVariables returns an image of the package variables, and what the walk has met in each.
func (s *server) readVariables() (_ *image.Image, surveys []image.Survey) {
	var parts []image.Part
	for _, v := range probe.Variables() {
		value, survey := s.Rule.Read(v.Pointer)
		surveys = append(surveys, survey)
		parts = append(parts, image.Part{Name: protocol.VariablePath(v.Name), Image: value})
	}
	return image.Join(parts), surveys
}

// reportUnreadable recovers a panic of the walk through memory. It must be deferred.
func reportUnreadable(out *protocol.Response) {
	switch p := recover(); p.(type) {
	case nil:
	case image.TooLarge:
		out.Unreadable = fmt.Sprintf("it reaches more than %d values", image.MaxParts)
	default:
		out.Unreadable = fmt.Sprint(p)
	}
}

// isRejection guesses whether a result of Apply says that the entry has failed: it is an error or false, or a struct
// with a set error or a false ok. The guess only counts kinds of command. A machine that rejects an entry in silence
// gets a kind too many, and one whose false is a valid answer a kind too few.
func isRejection(answer any) bool {
	v := reflect.Indirect(reflect.ValueOf(answer))
	switch {
	case !v.IsValid():
		return false
	case isError(answer):
		return true
	case v.Kind() == reflect.Bool:
		return !v.Bool()
	case v.Kind() != reflect.Struct:
		return false
	}

	for i := range v.NumField() {
		field, name := v.Field(i), strings.ToLower(v.Type().Field(i).Name)
		isErrorField := field.Type() == reflect.TypeFor[error]() || name == "err" || name == "error"
		if isErrorField && !field.IsZero() || name == "ok" && field.Kind() == reflect.Bool && !field.Bool() {
			return true
		}
	}
	return false
}

// isError reports whether a value is an error. A struct that embeds a nil error is none: its method Error panics.
func isError(value any) (is bool) {
	defer func() { _ = recover() }()
	if err, ok := value.(error); ok {
		_ = err.Error()
		return true
	}
	return false
}
