package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// findWatched completes the description of the user's code that the module carries. It sets the hashes that an upgrade
// compares between versions, and lists the package variables to watch: an upgrade fails if their data has changed.
// Variables under //lockstep:ignore are added to the dropped names, so that an upgrade to this version may reset them.
func (r *variableChecker) findWatched(d *digester) {
	config := &r.found.Config
	initialization := d.initialization(r.New)
	config.Build = r.hashPackages(func(*gosource.Listed) bool { return true })
	config.Initializer = d.hashInitializer(initialization)
	config.Functions = d.functionValues()
	config.Instances, config.Methods = d.wrappedValues()
	config.Meaning = r.meaning(d).Encode()
	config.Unsorted = r.unsortedFields()
	config.Random = d.findRandom(r.Program)

	writes := r.findPossibleWrites()
	lazy := r.lazyVariables(d, writes)
	for _, o := range r.Declared() {
		v, ok := o.(*types.Var)
		if !ok {
			continue
		}
		if r.Ignored[v] {
			config.Dropped = append(config.Dropped, r.variableName(v))
			insertSorted(&r.found.Retention.Ignored, r.variableName(v))
		} else if r.IsEditable(v) {
			insertSorted(&r.found.Retention.Variables, r.variableName(v))
		}

		if len(r.References(v)) == 0 || gosource.IsProtobuf(r.FileAt(v.Pos())) {
			continue
		}

		// If initialization may change the variable, all its code defines the value. Otherwise the declaration alone
		// does, with the declarations that it uses.
		w := Variable{Var: v, Name: r.variableName(v), Definition: config.Initializer, Ignored: r.Ignored[v] || lazy[v]}
		if !writes.mayChangeIn(v, initialization) {
			w.Definition = d.hashInitializer(d.closure(r.Declaration(v)))
		}
		r.found.Variables = append(r.found.Variables, w)
	}
}

// variableSpecs returns the declarations of a file's package variables.
func variableSpecs(file *ast.File) (specs []*ast.ValueSpec) {
	for _, decl := range file.Decls {
		if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.VAR {
			for _, spec := range decl.Specs {
				specs = append(specs, spec.(*ast.ValueSpec))
			}
		}
	}
	return specs
}

// possibleWrites has the places at which the user's code may do more with a package variable than read it. Any use that
// is not known to be a read counts, so it errs towards a variable that changes.
type possibleWrites struct {
	// places has the positions of those uses, by variable.
	places map[*types.Var][]token.Pos
	// isUnknown is set if the code could not be analyzed. Any variable may then change anywhere.
	isUnknown bool
}

func (r *variableChecker) findPossibleWrites() possibleWrites {
	var code []ast.Node
	for _, file := range r.Files {
		code = append(code, file)
	}

	u := possibleWrites{places: map[*types.Var][]token.Pos{}}
	for _, site := range r.Effects.Whole().Sites(effects.Changes|effects.Escapes, code...) {
		if site.Variable == nil {
			continue
		}
		if decl := r.Declaration(site.Variable); decl != nil && !isInInitializer(decl, site.Pos) {
			u.places[site.Variable] = append(u.places[site.Variable], site.Pos)
		}
	}
	u.isUnknown = r.Effects.Failure != nil
	return u
}

// mayChangeIn reports whether code may change v.
func (u possibleWrites) mayChangeIn(v *types.Var, code []ast.Node) bool {
	return u.isUnknown || slices.ContainsFunc(u.places[v], func(pos token.Pos) bool { return anyHas(code, pos) })
}

// mayChangeOutside reports whether any code other than code may change v.
func (u possibleWrites) mayChangeOutside(v *types.Var, code []ast.Node) bool {
	return u.isUnknown || slices.ContainsFunc(u.places[v], func(pos token.Pos) bool { return !anyHas(code, pos) })
}

// isInInitializer reports whether pos is in a variable's declaration, and not in a function literal there. The code at
// such a place computes the variable's first value, which is not a change.
func isInInitializer(decl ast.Node, pos token.Pos) bool {
	holdsPos := func(literal *ast.FuncLit) bool { return gosource.Has(literal, pos) }
	return gosource.Has(decl, pos) && gosource.First(decl, holdsPos) == nil
}

// anyHas reports whether pos lies within one of the nodes.
func anyHas(code []ast.Node, pos token.Pos) bool {
	return slices.ContainsFunc(code, func(n ast.Node) bool { return gosource.Has(n, pos) })
}
