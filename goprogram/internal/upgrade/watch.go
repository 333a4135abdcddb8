package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// findWatched finds the user's variables and the hashes that an upgrade compares, and lets the next upgrade reset the
// ignored variables.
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

	uses := r.findUses()
	lazy := r.lazyVariables(d, uses)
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

		w := Variable{Var: v, Name: r.variableName(v), Definition: config.Initializer, Ignored: r.Ignored[v] || lazy[v]}
		if !uses.mayChangeIn(v, initialization) {
			w.Definition = d.hashInitializer(d.closure(r.Declaration(v)))
		}
		r.found.Variables = append(r.found.Variables, w)
	}
}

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

// unsureUses has the places at which the user's code may do more with a package variable than read it. All that is not
// known to be a read is among them, so they err towards a variable that changes.
type unsureUses struct {
	places map[*types.Var][]token.Pos
	// everywhere is set if the code could not be analyzed.
	everywhere bool
}

func (r *variableChecker) findUses() unsureUses {
	var code []ast.Node
	for _, file := range r.Files {
		code = append(code, file)
	}

	u := unsureUses{places: map[*types.Var][]token.Pos{}}
	for _, site := range r.Effects.Whole().Sites(effects.Changes|effects.Keeps, code...) {
		if site.Variable == nil {
			continue
		}
		if decl := r.Declaration(site.Variable); decl != nil && !isFirstValue(decl, site.Pos) {
			u.places[site.Variable] = append(u.places[site.Variable], site.Pos)
		}
	}
	u.everywhere = r.Effects.Failure != nil
	return u
}

func (u unsureUses) mayChangeIn(v *types.Var, code []ast.Node) bool {
	return u.everywhere || slices.ContainsFunc(u.places[v], func(pos token.Pos) bool { return anyHas(code, pos) })
}

func (u unsureUses) mayChangeOutside(v *types.Var, code []ast.Node) bool {
	return u.everywhere || slices.ContainsFunc(u.places[v], func(pos token.Pos) bool { return !anyHas(code, pos) })
}

// isFirstValue reports whether pos is in a variable's declaration, and not in a function literal there. The code at
// such a place makes the variable's value, which is no change.
func isFirstValue(decl ast.Node, pos token.Pos) bool {
	holdsPos := func(literal *ast.FuncLit) bool { return gosource.Has(literal, pos) }
	return gosource.Has(decl, pos) && gosource.First(decl, holdsPos) == nil
}

func anyHas(code []ast.Node, pos token.Pos) bool {
	return slices.ContainsFunc(code, func(n ast.Node) bool { return gosource.Has(n, pos) })
}
