//go:build linux

package guest

import (
	"strings"
	"testing"
)

// step sends an update of a burst.
func (r *replica) step(b *Burst, step uint64, arg string) string {
	return r.send(arg, func() { b.Update(step, len(r.arg)) })
}

func TestBurstChecksInvariantsAfterEachStep(t *testing.T) {
	r, stock := newReplica(t), 0
	invariant := method(func() bool { return stock >= 0 }, "bool")
	invariant.Name = "shop.Shop.InvariantStock"
	r.install(invariant, method(func(n int) { stock += n }, ""), method(func(n int) { stock -= n }, ""),
		method(func() bool { return false }, "bool"))

	const add, remove = 70, 30
	b := &Burst{Updates: []TypedUpdate{{Step: add, Method: 1}, {Step: remove, Method: 2}},
		Invariants: []int{0}, AtRest: []int{3}}
	r.expect(r.step(b, add, "(2)"), "()")
	r.expect(r.step(b, remove, "(2)"), "()")
	r.expect(r.step(b, remove, "(1)"), "trap: shop.Shop.InvariantStock fails")
}

func TestBurstLeavesEarlierArgumentsIntact(t *testing.T) {
	type order struct {
		Items []byte
		Note  string
	}
	r := newReplica(t)
	useJSON()
	var orders []order
	r.install(method(func(o order) { orders = append(orders, o) }, ""))

	b := &Burst{Updates: []TypedUpdate{{}}}
	r.expect(r.step(b, 0, `(record { items = blob "ab"; note = "first" })`), "()")
	r.expect(r.step(b, 0, `(record { items = blob "cd" })`), "()")
	r.expect(r.step(b, 0, `[{"Note":"third"}]`), "JSON: null")

	got := ""
	for _, o := range orders {
		got += string(o.Items) + ":" + o.Note + " "
	}
	r.expect(got, "ab:first cd: :third ")
}

func TestCheckAgreesWithProperty(t *testing.T) {
	for _, c := range properties {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			r.install(method(c.f, "bool"))

			want := "trap: shop.… fails"
			if c.want == "(true)" {
				want = ""
			} else if strings.HasPrefix(c.want, "trap: ") {
				want = c.want
			}
			r.expect(r.send("", func() { Check([]int{0}) }), want)
		})
	}
}

func TestBurstRunsGoroutinesBeforeInvariants(t *testing.T) {
	r := newReplica(t)
	var job slowJob
	r.install(method(func() { go job.run() }, ""), method(job.done.Load, "bool"))

	r.expect(r.step(&Burst{Updates: []TypedUpdate{{}}, Invariants: []int{1}}, 0, ""), "()")
}

func TestBurstPacesTheCollector(t *testing.T) {
	r := newReplica(t)
	r.install(method(r.runtime.allocate, ""))
	r.runtime.setHeap(3400, 0)

	r.expect(r.step(&Burst{Updates: []TypedUpdate{{}}}, 0, "(1_000_000)"), "trap: out of memory: …")
}
