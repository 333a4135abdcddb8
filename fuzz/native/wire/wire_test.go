package wire

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

func TestACutLogKeepsItsWholeCalls(t *testing.T) {
	calls := []Call{
		{Method: "put", Arg: []byte{0, 1}, Reply: []byte{0}, Time: -5, Instance: 300, Injected: true, Fixed: 2},
		{Method: "get", Arg: []byte{}, Reply: []byte{7}, Failed: true, Verbatim: true, Panicked: true, Unfit: true},
	}
	first := len(calls[0].Append(nil))
	log := calls[1].Append(calls[0].Append(nil))

	for end := first; end < len(log); end++ {
		if got := ParseLog(log[:end]); !reflect.DeepEqual(got, calls[:1]) {
			t.Fatalf("the first %d bytes have %+v", end, got)
		}
	}
	if got := ParseLog(calls[0].Append(append(log, 0))); !reflect.DeepEqual(got, calls) {
		t.Errorf("before a zero, the log has %+v", got)
	}
}

func TestACorruptLogYieldsNoMoreThanItHas(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		log := (&Call{Method: "put", Arg: []byte("argument")}).Append(nil)
		log[random.IntN(len(log))] = byte(random.Uint32())
		for _, c := range ParseLog(log) {
			if len(c.Method)+len(c.Arg)+len(c.Reply) > len(log) {
				t.Fatalf("%x has %+v", log, c)
			}
		}
	}
}

func TestReply(t *testing.T) {
	refusal := errors.New("no")
	for name, c := range map[string]struct {
		method  any
		want    string
		failure error
	}{
		"plain":         {method: func() (uint8, string) { return 7, "a" }, want: "\x07\x01a"},
		"no error":      {method: func() (uint8, error) { return 7, nil }, want: "\x00\x07"},
		"error":         {method: func() (uint8, error) { return 7, refusal }, failure: refusal},
		"untyped":       {method: func() any { return []int{1} }, want: "\x00\x03[1]"},
		"untyped error": {method: func() any { return refusal }, failure: refusal},
		"nil embedded":  {method: func() any { return struct{ error }{} }, want: "\x00\x02{}"},
		"too long":      {method: func() string { return strings.Repeat("a", MaxMessageBytes) }},
	} {
		if got, failure := Reply("", reflect.ValueOf(c.method).Call(nil)); string(got) != c.want || failure != c.failure {
			t.Errorf("%s: %q and %v, want %q and %v", name, got, failure, c.want, c.failure)
		}
	}
}
