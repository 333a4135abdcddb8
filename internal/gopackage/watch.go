package gopackage

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/gosource"
	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/state"
)

// watchList tells package state how to notice that an upgrade would damage data outside the state.
type watchList struct {
	variables []watchedVariable
	libraries []*types.Var
	imported  []*types.Var // see importedVariables
	// The rest is as in state.Config.
	build, initializer   string
	meaning              state.Meaning
	functions, instances map[string][]state.Function
	methods              map[string]string
	random               map[string]bool

	unread, formerHazards []string
}

// watchedVariable is a package variable of the user's. Its fields are as in state.Variable.
type watchedVariable struct {
	*types.Var
	definition string
	ignored    bool
}

// findWatched fills the program's watchList, and lets the next upgrade reset the ignored variables.
func (r *readChecker) findWatched(d *digester) {
	initialization := d.initialization(r.constructor)
	r.watched.build = r.hashPackages(func(*gosource.Listed) bool { return true })
	r.watched.initializer = d.hashInitializer(initialization)
	r.watched.functions = d.functionValues()
	r.watched.instances, r.watched.methods = d.wrappedValues()
	r.watched.meaning = d.meaning(r.program)
	r.watched.random = d.findRandom(r.program)

	lazy := r.lazyVariables(d)
	changesInInitialization := func(use *ast.Ident) bool {
		return slices.ContainsFunc(initialization, func(n ast.Node) bool { return encloses(n, use) }) && !r.isRead(use)
	}
	for _, p := range r.Users {
		for _, file := range p.Files {
			for _, spec := range variableSpecs(file) {
				for _, id := range spec.Names {
					v := r.Info.Defs[id].(*types.Var)
					if r.ignored[v] {
						r.dropped = append(r.dropped, r.variableName(v))
					}
					if len(r.uses[v]) == 0 || isProtobuf(file) {
						continue
					}

					w := watchedVariable{Var: v, definition: r.watched.initializer, ignored: r.ignored[v] || lazy[v]}
					if !slices.ContainsFunc(r.uses[v], changesInInitialization) {
						w.definition = d.hashInitializer(d.closure(spec))
					}
					r.watched.variables = append(r.watched.variables, w)
				}
			}
		}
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

// variableName returns the name by which the next version knows v. The path of the program's own package differs
// between versions that lie in different directories.
func (s *source) variableName(v types.Object) string {
	if v.Pkg() == s.Root.Types {
		return s.Root.Name + "." + v.Name()
	}
	return v.Pkg().Path() + "." + v.Name()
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
				lazy[v] = !slices.ContainsFunc(r.uses[v], mayChange)
			}
		})
	}
	for once := range eager {
		delete(lazy, once)
	}

	for v, decl := range d.declarations {
		if spec, ok := decl.(*ast.ValueSpec); ok && r.isLazyValue(d, v, spec) {
			lazy[v] = true
		}
	}
	return lazy
}

// withCallees returns code and the functions that it calls, except those that other code may call after initialization.
func (r *readChecker) withCallees(code []ast.Node) []ast.Node {
	for i := 0; i < len(code); i++ {
		ast.Inspect(code[i], func(n ast.Node) bool {
			id, _ := n.(*ast.Ident)
			if fn, ok := r.Info.Uses[id].(*types.Func); ok {
				if body := r.bodies[fn.Origin()]; body != nil && !slices.Contains(code, ast.Node(body)) &&
					!slices.Contains(r.later, ast.Node(body)) {
					code = append(code, body)
				}
			}
			return true
		})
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
	if !ok || !strings.HasPrefix(r.calleeOf(call), "sync.OnceValue") {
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
	constructor := d.closure(d.declarationsOf(r.constructor)...)
	isSetByNew := func(use *ast.Ident) bool {
		inNew := slices.ContainsFunc(constructor, func(n ast.Node) bool { return encloses(n, use) })
		return inNew && !r.isRead(use)
	}

	repeatable := true
	for _, n := range d.closure(f) {
		ast.Inspect(n, func(inner ast.Node) bool {
			id, _ := inner.(*ast.Ident)
			switch o := r.Info.Uses[id].(type) {
			case *types.Func:
				repeatable = repeatable && !nondeterministic.MatchString(o.FullName())
			case *types.Var:
				isLocal := !o.IsField() && o.Parent() != o.Pkg().Scope()
				isCaptured := isLocal && (o.Pos() < n.Pos() || o.Pos() >= n.End())
				mayHoldState := !o.IsField() && !isLocal && !isImmutable(o.Type()) &&
					slices.ContainsFunc(r.uses[o], isSetByNew)
				repeatable = repeatable && !isCaptured && !mayHoldState && o.Pkg().Path() != "crypto/rand"
			}
			return repeatable
		})
	}
	return repeatable
}

func encloses(outer, inner ast.Node) bool {
	return outer.Pos() <= inner.Pos() && inner.Pos() < outer.End()
}

// addVariableLists adds a file to each of the user's packages that lists its watched variables.
func (s *source) addVariableLists(files overlay, watched watchList) {
	for _, p := range s.Users {
		var list strings.Builder
		for _, v := range watched.variables {
			if v.Pkg() == p.Types {
				fmt.Fprintf(&list, "\tlockstepWatch(%q, &%s, %q, %t)\n",
					s.variableName(v.Var), v.Name(), v.definition, v.ignored)
			}
		}
		if list.Len() > 0 {
			name := filepath.Join(p.Dir, mainDir+"_variables.go")
			files[name] = fmt.Appendf(nil, variableListTemplate, languageVersion, p.Name, &list)
		}
	}
}

// variableListTemplate uses linkname as typeListTemplate does.
const variableListTemplate = `%spackage %s

import _ "unsafe"

//go:linkname lockstepWatch main.watch
func lockstepWatch(name, pointer, definition, ignored interface{})

func init() {
%s}
`
