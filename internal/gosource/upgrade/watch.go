package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gosource"
)

// findWatched finds the user's variables and the hashes that an upgrade compares, and lets the next upgrade reset the
// ignored variables.
func (r *readChecker) findWatched(d *digester) {
	config := &r.found.Config
	initialization := d.initialization(r.New)
	config.Build = r.hashPackages(func(*gosource.Listed) bool { return true })
	config.Initializer = d.hashInitializer(initialization)
	config.Functions = d.functionValues()
	config.Instances, config.Methods = d.wrappedValues()
	config.Meaning = r.meaning(d).Encode()
	config.Unsorted = r.unsortedFields()
	config.Random = d.findRandom(r.Program)

	lazy := r.lazyVariables(d)
	changesInInitialization := func(use *ast.Ident) bool {
		return slices.ContainsFunc(initialization, func(n ast.Node) bool { return encloses(n, use) }) && !r.isRead(use)
	}
	for _, o := range r.Declared() {
		v, ok := o.(*types.Var)
		if !ok {
			continue
		}
		if r.Ignored[v] {
			config.Dropped = append(config.Dropped, r.variableName(v))
		}
		if len(r.References(v)) == 0 || isProtobuf(r.FileAt(v.Pos())) {
			continue
		}

		w := Variable{Var: v, Name: r.variableName(v), Definition: config.Initializer, Ignored: r.Ignored[v] || lazy[v]}
		if !slices.ContainsFunc(r.References(v), changesInInitialization) {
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

// lazyVariables returns the package variables that are initialized on their first use, with a value that does not
// depend on when that is, and that all other code only reads. Resetting them loses nothing.
func (r *readChecker) lazyVariables(d *digester) map[types.Object]bool {
	var code []ast.Node
	lazy, eager := map[types.Object]bool{}, map[types.Object]bool{}
	for _, call := range r.onceCalls {
		id, whole := r.VariableOf(call.Fun.(*ast.SelectorExpr).X)
		once := r.Info.Uses[id]
		if !r.isRepeatable(d, call.Args[0]) {
			eager[once] = true
			continue
		}
		code = append(code, call)
		lazy[once] = whole
	}
	code = r.withCallees(code)

	mayChange := func(id *ast.Ident) bool {
		return !slices.ContainsFunc(code, func(n ast.Node) bool { return encloses(n, id) }) && !r.isRead(id)
	}
	for _, n := range code {
		r.changes(n, func(id *ast.Ident, _ bool) {
			if v := r.packageVariable(id); v != nil {
				lazy[v] = !slices.ContainsFunc(r.References(v), mayChange)
			}
		})
	}
	for once := range eager {
		delete(lazy, once)
	}

	for _, v := range r.Declared() {
		if spec, ok := r.Declaration(v).(*ast.ValueSpec); ok && r.isLazyValue(d, v, spec) {
			lazy[v] = true
		}
	}
	return lazy
}

// withCallees returns code and the functions that it calls, except those that other code may call after initialization.
func (r *readChecker) withCallees(code []ast.Node) []ast.Node {
	for i := 0; i < len(code); i++ {
		for id := range r.Uses(code[i]) {
			decl := r.FuncDecl(r.FuncOf(id))
			if decl != nil && !slices.Contains(code, ast.Node(decl)) && !slices.Contains(r.later, ast.Node(decl)) {
				code = append(code, decl)
			}
		}
	}
	return code
}

// isLazyValue reports whether spec sets v to a sync.OnceValue or OnceValues that is repeatable, and whose result is
// only read.
func (r *readChecker) isLazyValue(d *digester, v types.Object, spec *ast.ValueSpec) bool {
	if len(spec.Names) != 1 || len(spec.Values) != 1 {
		return false
	}
	call, ok := spec.Values[0].(*ast.CallExpr)
	if !ok || !strings.HasPrefix(r.CalleeName(call), "sync.OnceValue") {
		return false
	}
	r.followed = map[types.Object]bool{}
	return r.isRepeatable(d, call.Args[0]) && r.allUses(v, r.resultIsRead)
}

// nondeterministic matches the functions whose results depend on the time or on randomness.
var nondeterministic = regexp.MustCompile(`^time\.(Now|Since|Until)$|^hash/maphash|/(rand|uuid|ulid|ksuid|xid)\b`)

// isRepeatable reports whether the function f computes the same whenever it runs: it cannot reach the state, and uses
// neither the time nor randomness.
func (r *readChecker) isRepeatable(d *digester, f ast.Expr) bool {
	constructor := d.closure(d.declarationsOf(r.New)...)
	isSetByNew := func(use *ast.Ident) bool {
		inNew := slices.ContainsFunc(constructor, func(n ast.Node) bool { return encloses(n, use) })
		return inNew && !r.isRead(use)
	}

	for _, n := range d.closure(f) {
		for _, o := range r.Uses(n) {
			switch o := o.(type) {
			case *types.Func:
				if nondeterministic.MatchString(o.FullName()) {
					return false
				}
			case *types.Var:
				isCaptured := isLocal(o) && (o.Pos() < n.Pos() || o.Pos() >= n.End())
				mayHoldState := o.Kind() == types.PackageVar && !isImmutable(o.Type()) &&
					slices.ContainsFunc(r.References(o), isSetByNew)
				if isCaptured || mayHoldState || o.Pkg().Path() == "crypto/rand" {
					return false
				}
			}
		}
	}
	return true
}

func encloses(outer, inner ast.Node) bool {
	return outer.Pos() <= inner.Pos() && inner.Pos() < outer.End()
}
