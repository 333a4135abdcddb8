package gobuild

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const eventTypes = `package p

import ("errors"; "fmt")

type T struct{ n int; log []any; byKey map[any]any }
func New() *T { return nil }

type Event interface{}
type Added struct{ N int }
type Removed struct{ N int }
type Envelope struct{ ID string; Payload any }
func (Envelope) check() {}
type Tagged struct{ Payload any }
func (t *Tagged) UnmarshalJSON([]byte) error { t.Payload = Added{}; return nil }

var errNil, _ = errors.New("nil"), fmt.Sprint()

func (t *T) apply(e Event) { switch e.(type) { case Added: t.n++; case *Removed: t.n-- } }
`

func goValueMethodsOf(t *testing.T, methods string) []string {
	s, err := load(t.Context(), testfiles.Write(t, map[string]string{"go.mod": "module p\n\ngo 1.24\n",
		"p.go": eventTypes + methods}))
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	if len(p.leftOut) > 0 {
		t.Errorf("the module does not offer %v", p.leftOut)
	}
	return goValueMethods(s.Code, p)
}

func TestMethodsThatNeedGoValues(t *testing.T) {
	needGoValues := []string{
		`(e Event) { t.n++; switch e := e.(type) { case Added: t.n += e.N } }`,
		`(x any) { t.log = append(t.log, x.(Added)) }`,
		`(x any) { if a, ok := x.(*Added); ok { t.n += a.N } }`,
		`(id string, e Event) { t.log = append(t.log, e); t.apply(e) }`,
		`(events ...Event) { for _, e := range events { t.apply(e) } }`,
		`(e *Envelope) { payload := e.Payload; t.apply(payload) }`,
		`(e any) error { switch v := e.(type) { case Added: return nil; default: return fmt.Errorf("%T", v) } }`,
		`(e any) { switch e.(type) { case Added: default: panic(fmt.Sprintf("%T", e)) } }`,
		`(e any) error { if e == nil { return errNil }; t.apply(e); return nil }`,
	}
	takeJSON := []string{
		`(v any) { t.log = append(t.log, v) }`,
		`(v any) { t.n++ }`,
		`(v any) { t.n += v.(int) }`,
		`(v any) { switch v.(type) { case Added, Removed: t.n--; case string: t.n++ } }`,
		`(v any) { switch v := v.(type) { case Added, Removed: default: t.log = append(t.log, v) } }`,
		`(v any) { if _, ok := v.(Removed); !ok { t.log = append(t.log, v) } }`,
		`(v any) { switch v.(type) { case Removed: return }; t.log = append(t.log, v) }`,
		`(v any) { if v == nil { t.n = 0; return }; t.apply(v) }`,
		`(n int, option any) { if a, ok := option.(Added); ok { n += a.N }; t.n = n }`,
		`(n int, v any) { if n > 9 { t.n = v.(Added).N } }`,
		`(n int, options ...any) { t.n = n; for _, o := range options { t.apply(o) } }`,
		`(key any) { t.n = t.byKey[key].(Added).N }`,
		`(e Envelope) { Envelope.check(e) }`,
		`(e *Tagged) { t.apply(e.Payload) }`,
		`(batch struct{ Events []Tagged }) { for _, e := range batch.Events { t.apply(e.Payload) } }`,
		`(doc map[string]any) { t.n = doc["added"].(Added).N }`,
		`(e Envelope) { if _, ok := e.Payload.(Added); !ok { t.n = len(e.ID) } }`,
	}

	all := slices.Concat(needGoValues, takeJSON)
	var methods string
	for i, method := range all {
		methods += fmt.Sprintf("func (t *T) M%d%s\n", i, method)
	}
	got := goValueMethodsOf(t, methods)
	for i, method := range all {
		if want := i < len(needGoValues); slices.Contains(got, fmt.Sprint("m", i)) != want {
			t.Errorf("%s: needs Go values: %t, want %t", method, !want, want)
		}
	}
}

func TestOnlyPackageHeapCallsPush(t *testing.T) {
	const push = "func (t *T) Push(x any) { t.n = x.(int) }\nfunc (*T) Pop() any { return 0 }\n"
	const sorted = "func (*T) Len() int { return 0 }\nfunc (*T) Less(i, j int) bool { return true }\n" +
		"func (*T) Swap(i, j int) {}\n"
	if got := goValueMethodsOf(t, push+sorted); !slices.Equal(got, []string{"push"}) {
		t.Errorf("of a heap: got %v, want push", got)
	}
	if got := goValueMethodsOf(t, push); got != nil {
		t.Errorf("of a stack: got %v, want none", got)
	}
}

func TestTheOnlyUpdateIsCalled(t *testing.T) {
	if got := goValueMethodsOf(t, "func (t *T) On(e Event) { t.apply(e) }"); got != nil {
		t.Errorf("got %v, want none", got)
	}
}
