package sample

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
)

// Outcome is what has become of one value in one direction.
type Outcome struct {
	Method    string
	Seed      uint64
	Sent, Got string // descriptions
	Error     string
}

// Compare sends the values of some seeds to the program, and fetches the same ones. It prints each Outcome in JSON.
// If the client has json.RawMessage in place of the program's type, it does nothing.
func Compare[T any](number int, seeds uint64, put, get any) {
	ctx := context.Background()
	for seed := range seeds {
		sent := Make[T](seed)
		if put, ok := put.(func(context.Context, T) (string, error)); ok {
			report(Outcome{Method: fmt.Sprint("Put", number), Seed: seed, Sent: Describe(sent)},
				func() (string, error) { return put(ctx, sent) })
		}
		if get, ok := get.(func(context.Context, uint64) (T, error)); ok {
			report(Outcome{Method: fmt.Sprint("Get", number), Seed: seed, Sent: Describe(sent)}, func() (string, error) {
				got, err := get(ctx, seed)
				return Describe(got), err
			})
		}
	}
}

func report(o Outcome, call func() (string, error)) {
	defer func() {
		if p := recover(); p != nil { // of a marshaler
			o.Error = fmt.Sprint("panic: ", p)
		}
		_ = json.NewEncoder(os.Stdout).Encode(o) // the test counts the lines
	}()

	var err error
	if o.Got, err = call(); err != nil {
		o.Error = err.Error()
	}
}
