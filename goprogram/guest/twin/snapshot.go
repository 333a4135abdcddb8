//go:build wasip1

package twin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
)

// Snapshot calls method, which is the state's Snapshot with any of the signatures that the builder accepts.
func Snapshot(method any) ([]byte, error) {
	var written closingBuffer
	out, err := call(method, reflect.ValueOf(&written))
	switch {
	case err != nil:
		return nil, err
	case len(out) == 0 || out[0].CanInt(): // a count of the bytes
		return written.Bytes(), nil
	case out[0].Kind() == reflect.Slice:
		return out[0].Bytes(), nil
	case out[0].IsNil():
		return nil, errors.New("its reader is nil")
	}

	data, err := io.ReadAll(out[0].Interface().(io.Reader))
	if closer, ok := out[0].Interface().(io.Closer); ok {
		err = errors.Join(err, closer.Close())
	}
	return data, err
}

// Restore calls method, which is the state's Restore, with data.
func Restore(method any, data []byte) error {
	arg := reflect.ValueOf(data)
	if t := reflect.TypeOf(method); t.In(t.NumIn()-1).Kind() == reflect.Interface {
		arg = reflect.ValueOf(&reader{rest: data, short: active() && current().Mode&ShortReads != 0})
	}
	_, err := call(method, arg)
	return err
}

// call calls a method that may take a context, and may take arg. It separates a final error from the results.
func call(method any, arg reflect.Value) (out []reflect.Value, err error) {
	fn := reflect.ValueOf(method)
	var in []reflect.Value
	for i := range fn.Type().NumIn() {
		if t := fn.Type().In(i); t == reflect.TypeFor[context.Context]() {
			in = append(in, reflect.ValueOf(context.Background()))
		} else {
			in = append(in, arg.Convert(t))
		}
	}

	out = fn.Call(in)
	if last := len(out) - 1; last >= 0 && out[last].Type() == reflect.TypeFor[error]() {
		err, _ = out[last].Interface().(error)
		out = out[:last]
	}
	return out, err
}

type closingBuffer struct{ bytes.Buffer }

func (*closingBuffer) Close() error { return nil }

// reader is an io.ReadCloser. A short one returns half of what is asked for, as a file behind a buffer or a connection
// may.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	if r.short {
		p = p[:(min(len(p), len(r.rest))+1)/2]
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (*reader) Close() error { return nil }
