package typed

import (
	"fmt"
	"slices"
)

// nameGroup holds the positions (places) in arguments that have one name and type, such as the field APIKey of every
// request. A method that has never succeeded cannot learn which reply issues its values, but it can use what other
// methods have learned about the same field.
type nameGroup struct {
	places []*place
	// successes counts the values that the places have had in successful updates.
	successes int
	// reusedIDs counts the values in successes that were IDs taken from earlier calls.
	reusedIDs int
	// supplied counts the reused IDs by the earlier places that had them.
	supplied map[*place]int
	// sources are the places that have supplied enough IDs to count as the origin of the group's values.
	sources []*place
}

// minSupplied is the number of successful IDs after which a place may count as a source.
const minSupplied = 8

// joinNameGroup adds p to the group of its name and type, unless p is in a reply or has a name such as "id".
func (g *Generator) joinNameGroup(p *place) {
	if p.isResult || isGeneric(p.name) {
		return
	}

	key := fmt.Sprint(p.method.Canister, p.name, p.class, p.hint.Type)
	if g.nameGroups[key] == nil {
		g.nameGroups[key] = &nameGroup{supplied: map[*place]int{}}
	}
	p.nameGroup = g.nameGroups[key]
	p.nameGroup.places = append(p.nameGroup.places, p)
}

// noteSuccess counts the decision d of a successful update. sources are the places that had its value as an ID. A place
// that becomes a source gets the highest prior for all places of the group. n may be nil.
func (n *nameGroup) noteSuccess(d *decision, sources []*place) {
	if n == nil {
		return
	}
	n.successes++
	if d.from == nil || len(sources) == 0 {
		return
	}

	// Nine in ten values must be reused IDs. Where new values work too, the client chooses them, and there is no
	// source.
	n.reusedIDs++
	for _, from := range sources {
		n.supplied[from]++
		if n.supplied[from] < minSupplied || n.reusedIDs < n.successes*9/10 || slices.Contains(n.sources, from) {
			continue
		}

		n.sources = append(n.sources, from)
		for _, p := range n.places {
			p.link(from).prior = sameKindPrior
			p.hasIssuer = p.hasIssuer || from.isResult
		}
	}
}
