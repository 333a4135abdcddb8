package appproperty

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// The prefixes of property names.
const (
	InvariantPrefix = "invariant_"
	AtRestPrefix    = "at_rest_"
)

// Arg is the argument of every property query: () in Candid.
const Arg = "DIDL\x00\x00"

// Exports lists the methods that a module exports.
type Exports struct {
	Updates []string
	Queries []string // including composite queries
}

// Set holds the properties of one module. Each list is sorted by name.
type Set struct {
	Invariants []string  `json:"invariants,omitempty"`
	AtRest     []string  `json:"at_rest,omitempty"`
	Ignored    []Ignored `json:"ignored,omitempty"`
}

// Ignored is a method that is named like a property but is not one.
type Ignored struct {
	Method string `json:"method"`
	Why    string `json:"why"` // a clause such as "it takes arguments"
}

// Len returns the number of properties, not counting ignored methods.
func (s Set) Len() int { return len(s.Invariants) + len(s.AtRest) }

// Find returns the properties among a module's methods. service is its Candid interface, or nil if it has none. A query
// whose type is unknown counts as a property by its name alone; Judge then checks that its reply is a Boolean.
func Find(exports Exports, service *candid.Description) Set {
	var described map[string]*candid.Method
	if service != nil {
		described = service.Methods
	}
	names := slices.Concat(exports.Updates, exports.Queries, slices.Collect(maps.Keys(described)))
	slices.Sort(names)
	var s Set
	for _, name := range slices.Compact(names) {
		invariant := strings.HasPrefix(name, InvariantPrefix)
		if !invariant && !strings.HasPrefix(name, AtRestPrefix) {
			if camelCase.MatchString(name) {
				s.Ignored = append(s.Ignored, Ignored{Method: name,
					Why: "its name must begin with invariant_ or at_rest_"})
			}
			continue
		}
		switch why := exports.whyIgnored(name, described[name]); {
		case why != "":
			s.Ignored = append(s.Ignored, Ignored{Method: name, Why: why})
		case invariant:
			s.Invariants = append(s.Invariants, name)
		default:
			s.AtRest = append(s.AtRest, name)
		}
	}
	return s
}

// OfProgram returns the properties of a module, by its exports and the interface that it carries.
func OfProgram(p *program.Program) Set {
	exports := Exports{Updates: p.Updates, Queries: slices.Concat(p.Queries, p.CompositeQueries)}
	return Find(exports, canister.Interface(p))
}

// camelCase matches names that were probably meant as properties.
var camelCase = regexp.MustCompile(`^(invariant|atRest)[A-Z_]`)

// whyIgnored returns why a method cannot be a property, or "" if it can. m is nil if its type is unknown.
func (e Exports) whyIgnored(name string, m *candid.Method) string {
	switch {
	case slices.Contains(e.Updates, name):
		return "it is an update, not a query"
	case !slices.Contains(e.Queries, name):
		return "the module does not export it"
	case m == nil:
		return ""
	case len(m.Args) > 0:
		return "it takes arguments"
	case len(m.Results) != 1 || !isBool(m.Results[0]):
		return "it does not return one bool"
	}
	return ""
}

// isBool reports whether t is the Candid type bool, or an alias of it. It tests that t accepts true but not null: the
// other types that accept true, such as opt bool, accept null too.
func isBool(t *candid.Type) bool {
	_, errTrue := candid.Encode("(true)", []*candid.Type{t})
	_, errNull := candid.Encode("(null)", []*candid.Type{t})
	return errTrue == nil && errNull != nil
}
