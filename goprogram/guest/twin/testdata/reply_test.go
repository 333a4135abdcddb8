package twin

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
)

// keep passes results to KeepReply, and returns the texts of the errors that it finds.
func keep(state any, results ...any) (texts []string) {
	var values []reflect.Value
	for _, r := range results {
		values = append(values, reflect.ValueOf(r))
	}
	KeepReply(state, values)

	for _, e := range kept.errors {
		texts = append(texts, e.text)
	}
	return texts
}

func TestRepliesAreKeptOnlyOnRequest(t *testing.T) {
	for _, c := range []struct {
		mode    Mode
		results []any
		want    any
	}{
		{mode: Trace, results: []any{1}, want: nil},
		{mode: WholeReply, results: []any{1}, want: 1},
		{mode: WholeReply, results: []any{1, "a"}, want: []any{1, "a"}},
	} {
		install(Settings{Mode: c.mode})
		keep(nil, c.results...)
		if !reflect.DeepEqual(kept.results, c.want) || !active() {
			t.Errorf("%+v: got %v, and the hooks are on: %t", c, kept.results, active())
		}
	}
}

type node struct {
	err  error
	next *node
}

type codeError struct{ code int }

func (e *codeError) Error() string { return fmt.Sprint("code ", e.code) }

func TestErrorsWithinAReplyHaveTheirTexts(t *testing.T) {
	a, b := errors.New("a"), errors.New("b")
	state := &node{err: errors.New("in the state")}

	for _, c := range []struct {
		name  string
		reply any
		want  []string
	}{
		{"none", []int{1}, nil},
		{"wrapped", fmt.Errorf("put: %w", a), []string{"put: a"}},
		{"unexported fields", node{a, &node{err: b}}, []string{"a", "b"}},
		{"slice", []error{a, nil, b}, []string{"a", "b"}},
		{"array", [1]any{a}, []string{"a"}},
		{"map", map[int]node{1: {err: a}}, []string{"a"}},
		{"not through the state", node{a, state}, []string{"a"}},
		{"Error panics", []error{(*codeError)(nil), &codeError{7}}, []string{"code 7"}},
	} {
		install(Settings{Mode: WholeReply})
		expectEqual(t, c.name, keep(state, c.reply), c.want...)
	}
}

func TestTheSearchForErrorsEnds(t *testing.T) {
	// Without a record of what was visited, this cycle has 2^50 paths within the depth.
	cycle := make([]any, 2)
	cycle[0], cycle[1] = cycle, cycle
	install(Settings{Mode: WholeReply})
	expectEqual(t, "after a cycle", keep(nil, cycle, []error{errDisk}), "disk full")

	deep := &node{err: errDisk}
	for range maxErrorDepth {
		deep = &node{next: deep}
	}
	expectEqual(t, "beyond the depth", keep(nil, deep))
}

// The second slice begins where the first does, and is longer.
func TestALargeReplyLosesNoError(t *testing.T) {
	list := []error{nil, errDisk}
	install(Settings{Mode: WholeReply})
	expectEqual(t, "texts", keep(nil, make([][]error, smallReply), list[:1], list), "disk full")
}
