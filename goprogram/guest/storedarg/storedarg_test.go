package storedarg

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
)

type (
	common struct{ Region string }
	first  struct {
		common
		Attempts int `json:"max_attempts"`
		Extra    json.RawMessage
	}
	renamed struct {
		common
		Tries int `lockstep:"was=MaxAttempts,Attempts"`
	}
	untagged struct{ Tries int }
	retagged struct {
		Attempts int `json:"attempts"`
	}
	takenOver struct {
		Tries int
		Other int `json:"max_attempts"`
	}
	reduced struct{ Region string }
)

const stored = `[{"k": [{"region": "eu", "max_attempts": 3, "Extra": [1, "<"]}]}, 5]`

func params[T any]() []reflect.Type { return []reflect.Type{reflect.TypeFor[map[string][]*T]()} }

func TestAdapt(t *testing.T) {
	more := append(params[reduced](), reflect.TypeFor[int](), reflect.TypeFor[*int]())
	for want, types := range map[string][]reflect.Type{
		`[{"k":[{"region":"eu","max_attempts":3,"Extra":[1, "<"]}]}]`: params[first](),
		`[{"k":[{"region":"eu","Tries":3}]}]`:                         params[renamed](),
		`[{"k":[{"region":"eu"}]},5,null]`:                            more,
	} {
		if got, _, _ := Adapt([]byte(stored), types); string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFollows(t *testing.T) {
	for name, c := range map[string]struct {
		before, after []reflect.Type
		want          bool
	}{
		"no change":           {params[first](), params[first](), true},
		"a rename":            {params[first](), params[renamed](), true},
		"a removed field":     {params[renamed](), params[reduced](), true},
		"a removed tag":       {params[renamed](), params[untagged](), false},
		"another name":        {params[first](), params[retagged](), false},
		"another field's now": {params[renamed](), params[takenOver](), false},
	} {
		_, read, _ := Adapt([]byte(stored), c.before)
		_, _, follows := Adapt([]byte(stored), c.after)
		if got := !slices.ContainsFunc(read, func(entry string) bool { return !follows(entry) }); got != c.want {
			t.Errorf("%s: follows %q is %t", name, read, got)
		}
	}
}

// A field that changes between named and embedded keeps its name in Go, and its member gets another place.
func TestAMovedFieldIsNotGone(t *testing.T) {
	type Limits struct{ Max int }
	named, embedded := params[struct{ Limits Limits }](), params[struct{ Limits }]()
	for arg, versions := range map[string][2][]reflect.Type{
		`[{"k":[{"Limits":{"Max":5}}]}]`: {named, embedded},
		`[{"k":[{"Lim":{"Max":5}}]}]`:    {params[struct{ Lim Limits }](), embedded},
		`[{"k":[{"Max":5}]}]`:            {embedded, named},
	} {
		_, read, _ := Adapt([]byte(arg), versions[0])
		_, _, follows := Adapt([]byte(arg), versions[1])
		if !slices.ContainsFunc(read, func(entry string) bool { return !follows(entry) }) {
			t.Errorf("%s loses its value without a refusal", arg)
		}
	}
}
