package typed

import (
	"fmt"
	"slices"
)

// namesakes are the places in arguments that have one name and type, such as the field APIKey of every request. A
// method that has never succeeded cannot learn where its values are issued, but its namesakes can.
type namesakes struct {
	places []*place
	// successes counts their values in successful updates, and passedOn the IDs of earlier calls among these.
	successes, passedOn int
	// supplied counts those IDs by the places that had them. sources are the places that have proved themselves.
	supplied map[*place]int
	sources  []*place
}

// leastSupplied is the number of successes after which a place may count as a source.
const leastSupplied = 8

// joinNamesakes sets p.namesakes.
func (g *Generator) joinNamesakes(p *place) {
	if p.isResult || isGeneric(p.name) {
		return
	}

	key := fmt.Sprint(p.method.Canister, p.name, p.class, p.hint.Type)
	if g.namesakes[key] == nil {
		g.namesakes[key] = &namesakes{supplied: map[*place]int{}}
	}
	p.namesakes = g.namesakes[key]
	p.namesakes.places = append(p.namesakes.places, p)
}

// noteSuccess counts the decision of a successful update. sources are the places that had its value as an ID. n may be
// nil.
func (n *namesakes) noteSuccess(d *decision, sources []*place) {
	if n == nil {
		return
	}
	n.successes++
	if d.from == nil || len(sources) == 0 {
		return
	}

	// Where literals work too, the client chooses the values.
	n.passedOn++
	for _, from := range sources {
		n.supplied[from]++
		if n.supplied[from] < leastSupplied || n.passedOn < n.successes*9/10 || slices.Contains(n.sources, from) {
			continue
		}

		n.sources = append(n.sources, from)
		for _, p := range n.places {
			p.link(from).prior = namedAffinity
			p.hasIssuer = p.hasIssuer || from.isResult
		}
	}
}
