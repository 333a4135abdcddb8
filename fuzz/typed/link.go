package typed

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// link returns the rate of the calls in which p had a value of the place from.
func (p *place) link(from *place) *rate {
	if from.number >= len(p.links) {
		p.links = append(p.links, make([]rate, from.number+1-len(p.links))...)
	}

	r := &p.links[from.number]
	if r.prior == 0 {
		r.prior = affinity(p, from)
		if p.namesakes != nil && slices.Contains(p.namesakes.sources, from) {
			r.prior = namedAffinity
		}
		p.hasIssuer = p.hasIssuer || r.prior == namedAffinity && from.isResult
	}
	return r
}

// isGeneric reports whether a name fits the IDs of all kinds of objects.
func isGeneric(name []string) bool {
	return len(name) == 0 || len(name) == 1 && (name[0] == "id" || name[0] == "uuid")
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
		if len(p.name) > 1 || len(p.name) == 1 && !p.looksLikeID {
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

	bothIDs := p.looksLikeID && (from.looksLikeID || len(from.name) == 0)
	sameKind := own != "" && own == other && !isGeneric(words(own)) || slices.Equal(p.name, from.name) && !isGeneric(p.name)
	switch {
	case bothIDs && (shared > 0 || sameKind):
		return namedAffinity
	case bothIDs:
		return 0.4
	case p.namesObject() && from.looksLikeID && from.isResult:
		return 0.6
	case p.namesObject() && from.namesObject() && from.isResult && shared == 0:
		return 0.2 // the program may have issued it
	case p.looksLikeID != from.looksLikeID && shared == 0:
		return 0.02
	case shared > 0 && slices.Equal(p.name, from.name):
		return 1
	case shared > 0 || own != "" && own == other:
		return 0.5
	}
	return 0.05
}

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
			weight := p.link(from).weight(&p.total, linkDoubt)
			if p.link(from).successes < 2 && !b.style.curious {
				weight *= max(from.use.lift(), leastPromise)
			}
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
func (b *builder) pickFact(p *place, offers []offer, r relation) *fact {
	f := b.anyFact(offers, r)
	if !p.namesObject() {
		return f
	}

	promise := b.promiseOf(p, f)
	for tries := 0; tries < 3 && b.Float64() > promise; tries++ {
		f = b.anyFact(offers, r)
		promise = b.promiseOf(p, f)
	}
	b.promise = min(b.promise, promise)
	return f
}

// leastPromise is the least result of builder.promiseOf.
const leastPromise = 0.07

// promiseOf returns a number up to 1 that is lower if calls mostly fail with objects that have been where f has, such as
// an order that was passed to Cancel.
func (b *builder) promiseOf(p *place, f *fact) float64 {
	least := 1.0
	for _, other := range b.facts {
		if other.hash == f.hash && other.place.class == p.class {
			least = min(least, b.outlook(p, other.place))
		}
	}
	for _, r := range b.refused {
		if r.method == b.method && r.object == f.hash {
			least /= 2
		}
	}
	return max(least, leastPromise)
}

// outlook returns the lift of a link. Until that has succeeded, the other methods' experience counts too.
func (b *builder) outlook(p, from *place) float64 {
	link := p.link(from)
	if link.successes < 2 && !b.style.curious {
		return min(link.lift(&p.total), from.use.lift())
	}
	return link.lift(&p.total)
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
		if !b.hasNamedID(p) {
			return false
		}
	}
	return true
}

// hasNamedID reports whether the sequence has an ID that, judging by names, is of the kind that p takes.
func (b *builder) hasNamedID(p *place) bool {
	fits := func(from *place) bool { return from.class == p.class && p.link(from).prior == namedAffinity }
	return slices.ContainsFunc(b.filled, fits)
}

func (b *builder) anyFact(offers []offer, r relation) (chosen *fact) {
	for _, o := range offers {
		o.from.bestFitness = 0
	}
	for _, f := range b.facts {
		if p := f.place; p.class == offers[0].from.class && p.bestFitness < 1 {
			p.bestFitness = max(p.bestFitness, b.fitness(f, r))
		}
	}

	// There are many poor places, and few good ones.
	from := offers[b.weighted(len(offers), func(i int) float64 {
		return offers[i].weight * offers[i].weight * offers[i].from.bestFitness
	})].from

	sum, recency := 0.0, 1.0
	for _, f := range b.facts {
		if f.place != from {
			continue
		}

		weight := recency * b.fitness(f, r)
		if sum += weight; b.Float64()*sum <= weight {
			chosen = f
		}
		recency = max(recency*b.style.recent, 0.001)
	}
	return chosen
}

// fitness returns a factor for the probability of f, given the values that the argument has so far.
func (b *builder) fitness(f *fact, r relation) float64 {
	switch {
	case slices.Contains(b.taken, f.hash): // as in a list of IDs, or a transfer from one account to another
		return 0.01
	case r != anyObject && slices.Contains(b.related, f.hash) != (r == relatedObject):
		return 0.05
	}
	return 1
}

// relation says how a value is to relate to the objects that the argument names so far. A token must belong to its job,
// but an appointment is moved to a slot other than its own.
type relation uint8

const (
	anyObject     relation = iota
	relatedObject          // an earlier call had both
	otherObject            // none did
	relations
)

var relationPriors = [relations]float64{anyObject: 0.5, relatedObject: 2, otherObject: 1}

// pickRelation chooses the relation for the value at p, and sets b.related.
func (b *builder) pickRelation(p *place) relation {
	if len(b.taken) == 0 {
		return anyObject
	}

	b.related = b.related[:0]
	isTaken := func(f fact) bool { return slices.Contains(b.taken, f.hash) }
	for _, facts := range b.calls {
		if !slices.ContainsFunc(facts, isTaken) {
			continue
		}
		for i := range facts {
			if facts[i].place.class == p.class && !slices.Contains(b.related, facts[i].hash) {
				b.related = append(b.related, facts[i].hash)
			}
		}
	}

	return relation(b.weighted(int(relations), func(i int) float64 {
		p.relations[i].prior = relationPriors[i]
		return p.relations[i].weight(&p.total, linkDoubt)
	}))
}

// learnLinks counts a result for every place that had the value of the decision d. The value may have come from another
// place, or be a literal.
func (b *builder) learnLinks(d *decision, success bool) {
	counted, isID := b.counted[:0], false
	for _, f := range b.facts {
		if f.hash == d.hash && f.place.class == d.place.class && !slices.Contains(counted, f.place) {
			d.place.link(f.place).add(success)
			counted = append(counted, f.place)

			if f.isID && !b.method.Query {
				f.place.use.add(success, &d.place.total)
				isID = true
			}
		}
	}
	b.counted = counted

	if success && !b.method.Query {
		if !isID {
			counted = nil
		}
		d.place.namesakes.noteSuccess(d, counted)
	}
}

// namesObject reports whether a value at p tells one object from others, unlike an amount or an enum.
func (p *place) namesObject() bool {
	if p.class == value.Text || p.class == value.Blob {
		return len(p.hint.Declared.Strings) == 0
	}
	return p.looksLikeID
}
