package typed

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// link returns the rate of the calls in which p had a value of the place from.
func (p *place) link(from *place) *rate {
	if from.number >= len(p.links) {
		p.links = append(p.links, make([]rate, from.number+1-len(p.links))...)
	}

	r := &p.links[from.number]
	if r.prior == 0 {
		r.prior = affinity(p, from)
	}
	return r
}

// idWords end the names of the values that programs issue.
var idWords = []string{"id", "uuid", "token", "handle", "ticket", "ref"}

// isID reports whether the name or the type of p suggests an issued value.
func (p *place) isID() bool {
	endsInID := func(list []string) bool { return len(list) > 0 && slices.Contains(idWords, list[len(list)-1]) }
	return endsInID(p.name) || endsInID(words(p.hint.Type))
}

// namedAffinity is that of two IDs of the same kind of object.
const namedAffinity = 4

// affinity guesses from names and types how likely p is to need a value of the place from.
func affinity(p, from *place) float64 {
	own, other := p.hint.Type, from.hint.Type
	if own != "" && other != "" && own != other {
		return 0.002
	}

	// The field ID of an Order is an order_id.
	fullName := func(p *place) []string {
		if len(p.name) > 1 || len(p.name) == 1 && !p.isID() {
			return p.name
		}
		return slices.Concat(p.owner, p.name)
	}
	wanted, offered := fullName(p), fullName(from)
	shared := 0
	for _, word := range wanted {
		if slices.Contains(offered, word) && !slices.Contains(idWords, word) {
			shared++
		}
	}

	bothIDs := p.isID() && (from.isID() || len(from.name) == 0)
	switch {
	case bothIDs && shared > 0:
		return namedAffinity
	case bothIDs:
		return 0.4
	case p.namesObject() && from.namesObject() && from.isResult && shared == 0:
		return 0.2 // the program may have issued it
	case p.isID() != from.isID() && shared == 0:
		return 0.02
	case shared > 0 && slices.Equal(p.name, from.name):
		return 1
	case shared > 0 || own != "" && own == other:
		return 0.5
	}
	return 0.05
}

// linkReach is the number of calls whose values an argument can have.
const linkReach = 64

// offer is a place that has values in the current sequence, with its weight for the place that is being decided.
type offer struct {
	from   *place
	weight float64
}

// offers returns the places whose values fit p, and the greatest of their weights. The result is valid until the next
// call.
func (b *builder) offers(p *place) (all []offer, most float64) {
	all = b.scratch[:0]
	for _, from := range b.filled {
		if from.class == p.class {
			weight := p.link(from).weight(&p.total)
			all = append(all, offer{from, weight})
			most = max(most, weight)
		}
	}
	b.scratch = all
	return all, most
}

// offersOnly returns the one offer from a place if there is one, and otherwise all.
func offersOnly(all []offer, from *place) []offer {
	if i := slices.IndexFunc(all, func(o offer) bool { return o.from == from }); i >= 0 {
		return all[i : i+1]
	}
	return all
}

// pickFact returns a value for p from one of the offers.
func (b *builder) pickFact(p *place, offers []offer) *fact {
	f := b.anyFact(offers)
	if !p.namesObject() {
		return f
	}

	promise := b.promiseOf(p, f)
	for tries := 0; tries < 3 && b.Float64() > promise; tries++ {
		f = b.anyFact(offers)
		promise = b.promiseOf(p, f)
	}
	b.promise = min(b.promise, promise)
	return f
}

// leastPromise is the least result of builder.promiseOf.
const leastPromise = 0.1

// promiseOf returns a number up to 1 that is lower if calls mostly fail with objects that have been where f has, such as
// an order that was passed to Cancel.
func (b *builder) promiseOf(p *place, f *fact) float64 {
	least := 1.0
	for _, facts := range b.history {
		for i := range facts {
			if other := &facts[i]; other.hash == f.hash && other.place.class == p.class {
				least = min(least, p.link(other.place).lift(&p.total))
			}
		}
	}
	for _, r := range b.refused {
		if r.method == b.method && r.object == f.hash {
			least /= 2
		}
	}
	return max(least, leastPromise)
}

// refusal is a failed call of a method with an object.
type refusal struct {
	method *method
	object uint64 // as fact.hash
}

// maxRefusals limits builder.refused.
const maxRefusals = 64

// noteRefusals updates b.refused with the result of the latest argument. A successful update may have changed its
// objects, so their refusals no longer count.
func (b *builder) noteRefusals(success bool) {
	switch {
	case !success:
		for _, object := range b.taken {
			b.refused = append(b.refused, refusal{b.method, object})
		}
		b.refused = b.refused[max(0, len(b.refused)-maxRefusals):]
	case !b.method.Query:
		b.refused = slices.DeleteFunc(b.refused, func(r refusal) bool { return slices.Contains(b.taken, r.object) })
	}
}

// isSupplied reports whether the sequence has, judging by names, a value for each ID that m cannot do without.
func (b *builder) isSupplied(m *method) bool {
	for _, p := range m.requiredIDs {
		fits := func(from *place) bool { return from.class == p.class && p.link(from).prior == namedAffinity }
		if !slices.ContainsFunc(b.filled, fits) {
			return false
		}
	}
	return true
}

func (b *builder) anyFact(offers []offer) (chosen *fact) {
	// There are many poor places, and few good ones.
	from := offers[b.weighted(len(offers), func(i int) float64 { return offers[i].weight * offers[i].weight })].from

	sum, recency := 0.0, 1.0
	for _, facts := range b.history {
		related, found := b.isRelated(facts), false
		for i := range facts {
			f := &facts[i]
			if f.place != from {
				continue
			}

			weight := recency
			if related {
				weight *= 30
			}
			if slices.Contains(b.taken, f.hash) { // as in a list of IDs, or a transfer from one account to another
				weight /= 300
			}
			if sum += weight; b.Float64()*sum <= weight {
				chosen = f
			}
			found = true
		}
		if found {
			recency *= b.style.recent
		}
	}
	return chosen
}

// isRelated reports whether a call has an ID that the argument has already. A token must belong to its job, and a
// product to its order.
func (b *builder) isRelated(facts []fact) bool {
	return len(b.taken) > 0 && slices.ContainsFunc(facts, func(f fact) bool { return slices.Contains(b.taken, f.hash) })
}

// learnLinks counts a result for every place that had the value of the decision d. The value may have come from another
// place, or be a literal.
func (b *builder) learnLinks(d *decision, success bool) {
	counted := b.counted[:0]
	for _, facts := range b.history {
		for i := range facts {
			f := &facts[i]
			if f.hash == d.hash && f.place.class == d.place.class && !slices.Contains(counted, f.place) {
				d.place.link(f.place).add(success)
				counted = append(counted, f.place)
			}
		}
	}
	b.counted = counted
}

// namesObject reports whether a value at p tells one object from others, unlike an amount or an enum.
func (p *place) namesObject() bool {
	if p.class == value.Text || p.class == value.Blob {
		return len(p.hint.Declared.Strings) == 0
	}
	return p.isID()
}
