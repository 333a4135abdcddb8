package plainjson_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
	"github.com/lockstep-raft/lockstep/goprogram/guest/plainjson"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed of TestAgreesWithEncodingJSON")
	seeds     = flag.Uint64("seeds", 2000, "the number of its seeds")
)

// method compares the calls that use plainjson with their definition. Its variables are both parameters and results.
type method struct {
	codec     jsoncall.Codec
	types     []reflect.Type
	variables []reflect.Value
	read      func([]byte) error
	write     func([]byte) ([]byte, error)
}

func newMethod(types ...reflect.Type) *method {
	m := &method{types: types}
	for _, t := range types {
		m.variables = append(m.variables, reflect.New(t).Elem())
	}
	m.codec.UsePlain()
	m.read = m.codec.Reader(m.variables)
	m.write = m.codec.Writer(m.variables)
	return m
}

// outcome describes the error of f or its panic, and returns the number of unmarshalers that it has called.
func outcome(f func() error) (text string, calls int) {
	methodCalls = 0
	defer func() { text, calls = fmt.Sprintf("%s, panic %v", text, recover()), methodCalls }()
	return fmt.Sprint(f()), 0
}

// compareWrite ignores the text of an error: both come from exactjson, which may meet a map's faults in any order.
func (m *method) compareWrite() error {
	before := make([]byte, 1000) // a long text makes the writer reuse texts
	got, gotErr := m.write(before)
	got = bytes.TrimPrefix(got, before)
	want, wantErr := m.codec.Results(m.variables)
	if (gotErr == nil) != (wantErr == nil) || (!bytes.Equal(got, want) && !differInInvalidKeys(got, want)) {
		return fmt.Errorf("wrote %q (%v), want %q (%v)", got, gotErr, want, wantErr)
	}
	return nil
}

var invalidKey = regexp.MustCompile(`\\udc(\\.|[^"])*":`)

// differInInvalidKeys reports whether two texts have the same tokens, among them a key that is not UTF-8.
func differInInvalidKeys(a, b []byte) bool {
	tokens := func(text []byte) []string { return slices.Sorted(slices.Values(token.FindAllString(string(text), -1))) }
	return invalidKey.Match(a) && slices.Equal(tokens(a), tokens(b))
}

func (m *method) compareRead(text []byte) error {
	for _, v := range m.variables {
		v.SetZero()
	}
	buffer := bytes.Clone(text)
	gotOutcome, gotCalls := outcome(func() error { return m.read(buffer) })
	clear(buffer) // no value may alias it

	var want []reflect.Value
	wantOutcome, wantCalls := outcome(func() (err error) { want, err = m.codec.Arguments(text, m.types); return err })
	if gotOutcome != wantOutcome {
		return fmt.Errorf("read %q: %s, want %s", text, gotOutcome, wantOutcome)
	}

	// A value that is declined halfway is read again.
	if want != nil && (gotCalls < wantCalls || gotCalls > 2*wantCalls) {
		return fmt.Errorf("read %q with %d calls of unmarshalers, want %d", text, gotCalls, wantCalls)
	}
	for i, w := range want {
		if v := m.variables[i]; !reflect.DeepEqual(v.Interface(), w.Interface()) || !sameDetails(v, w) {
			return fmt.Errorf("read %q as %#v, want %#v", text, v, w)
		}
	}
	return nil
}

// sameDetails compares what reflect.DeepEqual ignores, at the top level.
func sameDetails(a, b reflect.Value) bool {
	if a.Kind() == reflect.Slice && a.Type().Elem().Kind() != reflect.Uint8 {
		return a.Cap() == b.Cap()
	}
	return !a.CanFloat() || math.Signbit(a.Float()) == math.Signbit(b.Float())
}

// compareGenerated writes generated values, and reads their text and mutations of it.
func (m *method) compareGenerated(g generator) error {
	values := []any{}
	for _, v := range m.variables {
		v.SetZero()
		g.fill(v, 5)
		values = append(values, v.Interface())
	}
	if err := m.compareWrite(); err != nil {
		return err
	}

	valid, err := json.Marshal(values)
	if err != nil {
		valid = []byte("[{}]")
	}
	for _, mutations := range []int{0, 1, 1, 1, 1, 1, 2, 3} {
		text := valid
		for range mutations {
			text = g.mutate(text)
		}
		if err := m.compareRead(text); err != nil {
			return err
		}
	}
	return nil
}

func TestAgreesWithEncodingJSON(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		var types []reflect.Type
		for range pick(g, 0, 1, 1, 1, 1, 1, 2, 2, 3) {
			types = append(types, g.typ(g.IntN(4)))
		}

		m := newMethod(types...)
		for range 4 {
			if err := m.compareGenerated(g); err != nil {
				t.Fatalf("%v: %v\nrepeat: go test ./goprogram/guest/plainjson -seed %d -seeds 1", types, err, seed)
			}
		}
	}
}

func TestEveryTokenForEveryType(t *testing.T) {
	for _, typ := range append(ordinaryTypes, unusualTypes...) {
		m := newMethod(typ)
		for _, token := range otherTokens {
			if err := m.compareRead([]byte("[" + token + "]")); err != nil {
				t.Errorf("%v: %v", typ, err)
			}
		}
	}
}

func TestDeepValues(t *testing.T) {
	for _, depth := range []int{400, 600, 11_000} {
		text := strings.Repeat("[", depth) + strings.Repeat("]", depth)
		if err := newMethod(reflect.TypeFor[lists]()).compareRead([]byte(text)); err != nil {
			t.Errorf("the outcomes differ at depth %d", depth)
		}
	}

	m, cycle := newMethod(reflect.TypeFor[*tree]()), &tree{}
	cycle.Next = cycle
	m.variables[0].Set(reflect.ValueOf(cycle))
	if err := m.compareWrite(); err != nil {
		t.Error(err)
	}
}

// U+FFFD makes exactjson look for values to correct.
func TestOmittedTimeInAZoneWithSeconds(t *testing.T) {
	type task struct {
		Name string
		Done bool
		Due  time.Time `json:",omitzero"`
	}
	m := newMethod(reflect.TypeFor[task]())
	m.variables[0].Set(reflect.ValueOf(task{Name: "\ufffd", Due: time.Time{}.In(time.FixedZone("LMT", -17762))}))
	if err := m.compareWrite(); err != nil {
		t.Error(err)
	}
}

// A package that declined everything would pass the comparisons.
func TestOrdinaryValuesAreAccepted(t *testing.T) {
	var request struct {
		embedder
		Big   uint64 `json:"big,omitempty"`
		Ratio float64
		Data  []byte
		At    time.Time
		Pair  [2]int8
		Tree  *tree
	}
	text := []byte(`{"last": "<é\n\u2028\ud83d\ude00>", "First": true, "Rev": -3, "big": 18446744073709551615,
		"Ratio": 1e-7, "Data": "QUJD", "At": "2020-01-02T03:04:05Z", "Pair": [-128, 127],
		"Tree": {"Next": null, "children": [{"children": []}]}}`)
	v := reflect.ValueOf(&request).Elem()
	plan, buffer := new(plainjson.Plans).Of(v.Type()), make([]byte, 0, 1000)

	read := plan.Reader(v)
	allocations := testing.AllocsPerRun(10, func() {
		v.SetZero()
		if _, ok := read(text); !ok || plan.Append(buffer, v) == nil {
			t.Fatal("the value is declined")
		}
	})
	if allocations != 4 {
		t.Errorf("%v allocations, want those of Last, Data, Tree and Children", allocations)
	}
}

// The comparisons would not notice if these were declined.
func TestUnusualPartsAreWritten(t *testing.T) {
	for _, value := range []any{
		map[string]any{"b": []any{1, 2.5, "\xff", json.Number("7")}, "a": map[int]*tree{1: nil}},
		map[word]netip.Addr{"a": netip.IPv6Loopback(), "b": {}},
		[]job{{Retries: 1, Next: &jobs{{Retries: 2}}}},
		[]any{json.RawMessage(" [1] "), marshaler(0), shadower{}, new([]int(nil))},
	} {
		v := reflect.New(reflect.TypeOf(value)).Elem()
		v.Set(reflect.ValueOf(value))
		if new(plainjson.Plans).Of(v.Type()).Append(nil, v) == nil {
			t.Errorf("%#v is declined", value)
		}
	}
}

func TestUnusualPartsAreRead(t *testing.T) {
	var record struct {
		Own      unmarshaler
		Address  netip.Addr
		Raw      json.RawMessage
		Extra    map[string]any
		Number   json.Number
		ByWord   map[word]int
		Shadower shadower
	}
	text := `{"Own":[1, 2],"Address":"::1","Raw":{"a":"\u00e9"},"Extra":{"a":[1.5,true,null,"b",{}]},"Number":1e400,` +
		`"ByWord":{"a":1},"Shadower":{"A":"a"}}`
	v := reflect.ValueOf(&record).Elem()

	methodCalls = 0
	rest, ok := new(plainjson.Plans).Of(v.Type()).Reader(v)([]byte(text + ",7"))
	if !ok || string(rest) != ",7" || methodCalls != 1 {
		t.Errorf("accepted: %t, with the rest %q and %d calls of the unmarshaler", ok, rest, methodCalls)
	}
	if err := newMethod(v.Type()).compareRead([]byte("[" + text + "]")); err != nil {
		t.Error(err)
	}
}

// keeper keeps its receiver and its text.
type keeper struct {
	self *keeper
	text []byte
}

func (k *keeper) UnmarshalJSON(text []byte) error {
	*k = keeper{self: k, text: text}
	return nil
}

func TestUnmarshalersMayKeepTheirArguments(t *testing.T) {
	type record struct {
		Own    keeper
		ByName map[string]keeper
	}
	m := newMethod(reflect.TypeFor[record]())
	var read []record
	for _, n := range []int{1, 2} {
		buffer := fmt.Appendf(nil, `[{"Own":%d,"ByName":{"a":%[1]d}}]`, n)
		if err := m.read(buffer); err != nil {
			t.Fatal(err)
		}
		read = append(read, m.variables[0].Interface().(record))
		clear(buffer)
		m.variables[0].SetZero()
	}

	for _, k := range []keeper{read[0].Own, read[0].ByName["a"]} {
		if string(k.text) != "1" || string(k.self.text) != "1" {
			t.Errorf("the first call's text has become %q, and that of its receiver %q", k.text, k.self.text)
		}
	}
}

func TestLargeFirstItemReservesLittle(t *testing.T) {
	list := append([]string{strings.Repeat("x", 1<<20)}, make([]string, 1000)...)
	v := reflect.ValueOf(&list).Elem()
	if text := new(plainjson.Plans).Of(v.Type()).Append(nil, v); cap(text) > 4*len(text) {
		t.Errorf("%d bytes for a text of %d", cap(text), len(text))
	}
}

// ownBytes appends to nothing by returning itself.
type ownBytes []byte

func (o ownBytes) AppendText(b []byte) ([]byte, error) {
	if len(b) == 0 {
		return o, nil
	}
	return append(b, o...), nil
}

func TestWritingLeavesTheValueAsItIs(t *testing.T) {
	own := ownBytes("aaaaaaaa")
	m := newMethod(reflect.TypeFor[[]any]())
	m.variables[0].Set(reflect.ValueOf([]any{own, netip.IPv6Loopback()}))
	if _, err := m.write(nil); err != nil || string(own) != "aaaaaaaa" {
		t.Errorf("the value has become %q (%v)", own, err)
	}
}

// quotedList turns out to be unknown only after the pointer in it has got its plan.
type quotedList []struct {
	Next *quotedList
	N    int `json:",string"`
}

func TestValuesThatWouldChangeAreRefused(t *testing.T) {
	for _, value := range []any{new(quotedList), job{Retries: 1, Raw: json.RawMessage(`"\ud83d"`)}} {
		m := newMethod(reflect.TypeFor[quotedList](), reflect.TypeOf(value))
		m.variables[1].Set(reflect.ValueOf(value))
		if err := m.compareWrite(); err != nil {
			t.Error(err)
		}
	}
}
