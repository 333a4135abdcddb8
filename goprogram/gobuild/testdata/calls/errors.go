package calls

import (
	"errors"
	"fmt"
	"io"
)

// Code is an error that is a constant.
type Code int

func (c Code) Error() string { return fmt.Sprint("code ", int(c)) }

// touchy panics if it is compared with ErrBusy.
type touchy struct{ error }

func (t touchy) Unwrap() error { return t.error }

func (touchy) Is(target error) bool {
	if target == ErrBusy {
		panic("touched")
	}
	return false
}

const ErrFull Code = 7

var (
	ErrBusy   = errors.New("busy")
	ErrWorse  = fmt.Errorf("worse: %w", ErrBusy)
	ErrEnd    = io.EOF
	ErrUnset  error
	errHidden = errors.New("hidden")
)

var failures = map[string]error{
	"wrapped": fmt.Errorf("lock: %w", ErrWorse),
	"text":    errors.New("busy"),
	"joined":  errors.Join(Code(7), io.EOF, errHidden),
	"touchy":  touchy{io.EOF},
}

func (s *state) FailWith(kind string) error { return failures[kind] }

func (s *state) ResultWith(kind string) any { return failures[kind] }
