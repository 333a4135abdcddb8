package typed

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file chooses which value of an earlier call (a fact) an argument reuses. A link is a data dependency between two
// positions (places): for example, the argument of Cancel takes the ID in the reply of Order. Each link has a prior
// weight, guessed from names and types, which the results of calls then adjust.

// link returns the rate of the calls in which p had a value of the place from. At its first use, it sets the prior.
func (p *place) link(from *place) *rate {
	if from.number >= len(p.links) {
		p.links = append(p.links, make([]rate, from.number+1-len(p.links))...)
	}

	r := &p.links[from.number]
	if r.prior == 0 {
		r.prior = linkPrior(p, from)
		if p.nameGroup != nil && slices.Contains(p.nameGroup.sources, from) {
			r.prior = sameKindPrior
		}
		p.hasIssuer = p.hasIssuer || (r.prior == sameKindPrior && from.isResult)
	}
	return r
}

// isGeneric reports whether a name fits the IDs of all kinds of objects.
func isGeneric(name []string) bool {
	return len(name) == 0 || len(name) == 1 && (name[0] == "id" || name[0] == "uuid")
}

// sameKindPrior is the prior of a link between two IDs of the same kind of object. It is the highest prior.
const sameKindPrior = 4

// linkPrior guesses from names and types how likely p is to need a value of the place from.
func linkPrior(p, from *place) float64 {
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
		return sameKindPrior
	case bothIDs:
		return 0.4
	case p.identifiesObject() && from.looksLikeID && from.isResult:
		return 0.6
	case p.identifiesObject() && from.identifiesObject() && from.isResult && shared == 0:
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

// candidate is a place that has facts in the current sequence, with its weight for the place that is being decided.
type candidate struct {
	from   *place
	weight float64
}

// candidatesFor returns the places whose facts fit p, and the greatest of their weights. The result is valid until the
// next call.
func (b *builder) candidatesFor(p *place) (all []candidate, most float64) {
	all = b.scratch[:0]
	for _, from := range b.filledPlaces {
		if from.class == p.class {
			weight := p.link(from).weight(&p.total, linkPriorFloor)
			if p.link(from).successes < 2 && !b.style.ignoresLiveness {
				weight *= max(from.liveness.lift(), minViability)
			}
			all = append(all, candidate{from, weight})
			most = max(most, weight)
		}
	}
	b.scratch = all
	return all, most
}

// onlyCandidate returns just the candidate for the place from, or all candidates if there is no such candidate.
func onlyCandidate(all []candidate, from *place) []candidate {
	if i := slices.IndexFunc(all, func(c candidate) bool { return c.from == from }); i >= 0 {
		return all[i : i+1]
	}
	return all
}

// pickFact returns a fact for p from one of the candidates. If the fact's object is probably unusable, it picks again,
// up to three times.
func (b *builder) pickFact(p *place, candidates []candidate, r relation) *fact {
	f := b.anyFact(candidates, r)
	if !p.identifiesObject() {
		return f
	}

	viability := b.viabilityOf(p, f)
	for tries := 0; tries < 3 && b.Float64() > viability; tries++ {
		f = b.anyFact(candidates, r)
		viability = b.viabilityOf(p, f)
	}
	b.viability = min(b.viability, viability)
	return f
}

// minViability is the least result of builder.viabilityOf.
const minViability = 0.07

// viabilityOf estimates, up to 1, how likely the object f is to be accepted at p. The result is low if f has occurred
// at a place whose objects are mostly refused, such as an order that was passed to Cancel. Each refusal of f by this
// method halves it.
func (b *builder) viabilityOf(p *place, f *fact) float64 {
	least := 1.0
	for _, other := range b.facts {
		if other.hash == f.hash && other.place.class == p.class {
			least = min(least, b.linkLift(p, other.place))
		}
	}
	for _, r := range b.refused {
		if r.method == b.method && r.object == f.hash {
			least /= 2
		}
	}
	return max(least, minViability)
}

// linkLift returns the lift of the link between p and from. Until the link has succeeded twice, what other methods have
// learned about from counts too.
func (b *builder) linkLift(p, from *place) float64 {
	link := p.link(from)
	if link.successes < 2 && !b.style.ignoresLiveness {
		return min(link.lift(&p.total), from.liveness.lift())
	}
	return link.lift(&p.total)
}

// refusal notes that a call of a method has failed with an object in its argument.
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

// hasRequiredIDs reports whether the sequence has, judging by names, a value for each ID that m cannot do without.
func (b *builder) hasRequiredIDs(m *method) bool {
	for _, p := range m.requiredIDs {
		if !b.hasNamedID(p) {
			return false
		}
	}
	return true
}

// hasNamedID reports whether the sequence has an ID that, judging by names, is of the kind that p takes.
func (b *builder) hasNamedID(p *place) bool {
	fits := func(from *place) bool { return from.class == p.class && p.link(from).prior == sameKindPrior }
	return slices.ContainsFunc(b.filledPlaces, fits)
}

// anyFact picks one of the candidates, and then one of its facts. It prefers facts that are recent and have the
// relation r.
func (b *builder) anyFact(candidates []candidate, r relation) (chosen *fact) {
	for _, c := range candidates {
		c.from.bestFitness = 0
	}
	for _, f := range b.facts {
		if p := f.place; p.class == candidates[0].from.class && p.bestFitness < 1 {
			p.bestFitness = max(p.bestFitness, b.fitness(f, r))
		}
	}

	// The weight is squared, since there are many poor places, and few good ones.
	from := candidates[b.weighted(len(candidates), func(i int) float64 {
		return candidates[i].weight * candidates[i].weight * candidates[i].from.bestFitness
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
		recency = max(recency*b.style.ageFactor, 0.001)
	}
	return chosen
}

// fitness returns a factor for the probability of f, given the values that the argument has so far.
func (b *builder) fitness(f *fact, r relation) float64 {
	switch {
	case slices.Contains(b.taken, f.hash): // the IDs in a list, or the accounts of a transfer, mostly differ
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
		return p.relations[i].weight(&p.total, linkPriorFloor)
	}))
}

// learnLinks counts a result in the link to every place that had the value of the decision d, whether d took the value
// from that place, took it from another, or generated it.
func (b *builder) learnLinks(d *decision, success bool) {
	counted, isID := b.counted[:0], false
	for _, f := range b.facts {
		if f.hash == d.hash && f.place.class == d.place.class && !slices.Contains(counted, f.place) {
			d.place.link(f.place).add(success)
			counted = append(counted, f.place)

			if f.isID && !b.method.Query {
				f.place.liveness.add(success, &d.place.total)
				isID = true
			}
		}
	}
	b.counted = counted

	if success && !b.method.Query {
		if !isID {
			counted = nil
		}
		d.place.nameGroup.noteSuccess(d, counted)
	}
}

// identifiesObject reports whether a value at p tells one object from others, unlike an amount or an enum.
func (p *place) identifiesObject() bool {
	if p.class == value.Text || p.class == value.Blob {
		return len(p.hint.Declared.Strings) == 0
	}
	return p.looksLikeID
}
