//go:build cgo

package valuetest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// Each method returns a list of small items, which cost the most for each byte.
const costlyProgram = `package values
import ("encoding/json"; "net/netip"; "slices"; "strconv"; "time")
type Program struct{ calls int }
func New() *Program { return new(Program) }
func (p *Program) Touch() { p.calls++ }

type Stamp struct{ time.Time }
type Row struct{ At time.Time; Name string; Tags map[string]int }
type Order struct{ ID int; At time.Time; From netip.Addr; Note string; Extra map[string]any }
type Entry struct{ S Stamp; L Level }
type Point struct{ X int }

type Level int
func (l *Level) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, (*int)(l)) }

type ID int
func (id *ID) UnmarshalJSON(text []byte) error { n, err := strconv.Atoi(string(text)); *id = ID(n); return err }

type Job struct{ Name string; Retries int }
func (j *Job) UnmarshalJSON(text []byte) error {
	type plain Job
	j.Retries = 3
	return json.Unmarshal(text, (*plain)(j))
}

type Digit int
func (d Digit) MarshalJSON() ([]byte, error) { return strconv.AppendInt(nil, int64(d), 10), nil }
func (d *Digit) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, (*int)(d)) }

type Key int
func (k Key) MarshalText() ([]byte, error) { return strconv.AppendInt(nil, int64(k), 10), nil }
func (k *Key) UnmarshalText(text []byte) error { return json.Unmarshal(text, (*int)(k)) }

var at = time.Unix(0, 0).In(time.FixedZone("", 3600))

func list[T any](n int, item T) []T {
	text, _ := json.Marshal(item)
	return slices.Repeat([]T{item}, n/len(text))
}
func (*Program) Stamps(n int) []Stamp { return list(n, Stamp{at}) }
func (*Program) Rows(n int) []Row { return list(n, Row{At: at, Name: "\ufffd", Tags: map[string]int{"a": 1}}) }
func (*Program) Orders(n int) []Order {
	return list(n, Order{ID: 1, At: at, From: netip.IPv6Loopback(), Extra: map[string]any{"color": "red", "size": 7}})
}
func (*Program) Entries(n int) []Entry { return list(n, Entry{Stamp{at}, 1}) }
func (*Program) Plain(n int) []int { return list(n, 1) }
func (*Program) Mixed(n int) []any { return slices.Repeat([]any{1, 1.0, Digit(1), Point{}}, n/14) }
func (*Program) Small(n int) []any { return list[any](n, Digit(1)) }
func (*Program) Parsed(n int) (all []ID) {
	for i := range n / 5 { all = append(all, ID(i)) }
	return all
}
func (*Program) Defaults(n int) []Job { return list(n, Job{Name: "resize", Retries: 2}) }
func (*Program) Ints(n int) []any { return list[any](n, 1) }
func (*Program) Floats(n int) []any { return list[any](n, 1.0) }
func (*Program) Bytes(n int) []any { return list[any](n, uint8(1)) }
func (*Program) Points(n int) []any { return list[any](n, Point{}) }
func (*Program) Lists(n int) []any { return list[any](n, []any{}) }
func (*Program) Maps(n int) []any { return list[any](n, map[string]any{"a": 1, "b": 2}) }
func (*Program) Pairs(n int) []map[int]int { return list(n, map[int]int{1: 2}) }
func (*Program) Levels(n int) []Level { return list(n, Level(1)) }
func (*Program) Digits(n int) []Digit { return list(n, Digit(1)) }
func (*Program) Keys(n int) []map[Key]int { return list(n, map[Key]int{1: 2}) }
func (*Program) Binary(n int) []any { return list[any](n, "\xff") }
func (*Program) Raws(n int) []json.RawMessage { return list(n, json.RawMessage("{}")) }
func (*Program) Numbers(n int) []any { return list[any](n, json.Number("1")) }
func (*Program) Addresses(n int) []netip.Addr { return list(n, netip.Addr{}) }
`

func TestResultsWithinReplyBytesHaveEnoughFuel(t *testing.T) {
	longtest.Require(t, "builds a module")
	n := startProgram(t, testfiles.Write(t, map[string]string{"go.mod": "module example.com/values\n\ngo 1.27\n",
		"program.go": strings.ReplaceAll(costlyProgram, "func (*Program)", "//lockstep:query\nfunc (*Program)")}))

	budget := canister.DefaultLimits().Fuel / canister.DefaultLimits().ReplyBytes
	for _, match := range regexp.MustCompile(`\(\*Program\) (\w+)`).FindAllStringSubmatch(costlyProgram, -1) {
		method := strings.ToLower(match[1])

		// Queries all begin with the same heap, so none pays for the garbage of another.
		a, err := n.Query(t.Context(), fsm.Query{Canister: "values", Method: method, Arg: []byte("[300000]")})
		check(t, err)
		size := uint64(len(a.Reply))
		t.Logf("%s: %d units a byte", method, a.Fuel/max(size, 1))
		if size < 300000 || a.Fuel/size > budget {
			t.Errorf("%s is %v with %d bytes and %d units of fuel, want at most %d a byte", method, a.Status, size, a.Fuel,
				budget)
		}
	}
}
