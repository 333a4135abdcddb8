package wording

import (
	"fmt"
	"strings"
	"unicode"
)

// Format is like fmt.Sprintf. The format is Lockstep's own words. An argument of the type Text keeps its parts, and so
// does an error (see OfError). Any other argument is verbatim.
func Format(format string, args ...any) Text {
	return split(format, args).Edited(fmt.Sprintf(format, args...))
}

// split returns the parts of a formatted text. It ends at a verb that it does not know, such as one with an index.
func split(format string, args []any) (t Text) {
	for {
		words, rest, _ := strings.Cut(format, "%")
		t = append(t, Words(words)...)

		end := strings.IndexFunc(rest, func(r rune) bool { return r == '%' || unicode.IsLetter(r) })
		if end < 0 {
			return t
		}
		verb := "%" + rest[:end+1]
		format = rest[end+1:]

		switch {
		case verb == "%%":
			t = append(t, Verbatim("%")...)
		case len(args) == 0 || strings.ContainsAny(verb, "*["):
			return t
		default:
			t = append(t, argument(verb, args[0])...)
			args = args[1:]
		}
	}
}

func argument(verb string, arg any) Text {
	if verb == "%s" || verb == "%v" || verb == "%w" {
		switch arg := arg.(type) {
		case Text:
			return arg
		case error:
			return OfError(arg)
		}
	}
	return Verbatim(fmt.Sprintf(verb, arg))
}

// textError is an error whose message has parts.
type textError struct {
	text Text
	// cause has the same message, and wraps the other errors. It may be nil.
	cause error
}

func (e *textError) Error() string { return e.text.String() }
func (e *textError) Unwrap() error { return e.cause }

// Error returns an error with the message t.
func Error(t Text) error { return &textError{text: t} }

// Errorf is like fmt.Errorf, and keeps the parts of the message as Format does.
func Errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &textError{text: split(format, args).Edited(err.Error()), cause: err}
}

// OfError returns the message of err. It has the parts of those errors in its tree that this package has made.
func OfError(err error) Text {
	var wrapped []error
	switch e := err.(type) {
	case *textError:
		return e.text
	case interface{ Unwrap() error }:
		wrapped = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		wrapped = e.Unwrap()
	}

	var inner []Text
	for _, w := range wrapped {
		if w != nil {
			inner = append(inner, OfError(w))
		}
	}
	return Within(err.Error(), inner...)
}
