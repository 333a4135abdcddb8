package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/guest/state"
)

// readChecker proves that a use of a variable changes neither the variable nor the data that it refers to. A use that
// it does not understand counts as a change.
type readChecker struct {
	*variableChecker
	followed map[types.Object]bool // in the current proof
}

// isRead reports whether the use e provably changes nothing.
func (r *readChecker) isRead(e ast.Expr) bool {
	r.followed = map[types.Object]bool{}
	return r.reads(e)
}

func (r *readChecker) reads(e ast.Expr) bool {
	switch p := r.Parent(e).(type) {
	case *ast.ParenExpr, *ast.StarExpr:
		return r.reads(p.(ast.Expr))
	case *ast.IndexExpr:
		return p.X != e || r.reads(p)
	case *ast.SliceExpr:
		return p.X != e || r.reads(p)
	case *ast.SelectorExpr:
		if s := r.Info.Selections[p]; s != nil && s.Kind() == types.MethodVal && p.X == e {
			return r.methodReads(s.Obj().(*types.Func).Origin())
		}
		return r.reads(p)
	case *ast.UnaryExpr:
		return p.Op != token.ARROW && (p.Op != token.AND || r.reads(p))
	case *ast.BinaryExpr:
		return true
	case *ast.IncDecStmt:
		return false
	case *ast.AssignStmt:
		i := slices.Index(p.Rhs, e)
		return i >= 0 && (r.isCopied(e) || r.definesReader(p.Lhs[i]))
	case *ast.RangeStmt:
		receives := gotypes.Is[*types.Chan](r.Info.TypeOf(p.X))
		return p.X == e && !receives && r.definesReader(p.Key) && r.definesReader(p.Value)
	case *ast.CallExpr:
		return p.Fun == e || r.isCopied(e) || r.calleeReads(p, slices.Index(p.Args, e))
	case *ast.ReturnStmt:
		return r.isCopied(e) || len(p.Results) == 1 && r.callersRead(p)
	}
	return r.isCopied(e)
}

// isCopied reports whether the value of e gives no access to the data that it came from.
func (r *readChecker) isCopied(e ast.Expr) bool { return isImmutable(r.Info.TypeOf(e)) }

// isImmutable reports whether a value of type t refers to no data that can change. The upgrade itself judges
// the data of closures.
func isImmutable(t types.Type) bool {
	if t == nil {
		return false
	}
	if isInert(t) || gotypes.IsError(t) || gotypes.IsNamed(t, "time", "Time") {
		return true
	}
	switch u := t.Underlying().(type) {
	case *types.Basic, *types.Signature:
		return true
	case *types.Array:
		return isImmutable(u.Elem())
	case *types.Struct:
		return !slices.ContainsFunc(slices.Collect(u.Fields()), isMutable)
	case *types.Tuple:
		return !slices.ContainsFunc(slices.Collect(u.Variables()), isMutable)
	}
	return false
}

func isMutable(v *types.Var) bool { return !isImmutable(v.Type()) }

// isInert reports whether the usual methods of t, or of the type that it points to, change no data of the program.
func isInert(t types.Type) bool {
	name := gotypes.QualifiedName(gotypes.WithoutPointer(t))
	return name != "" && state.Inert(name) || slices.Contains(readOnlyTypes, name)
}

var readOnlyTypes = []string{"sync.Once", "time.Location", "regexp.Regexp", "text/template.Template", "log.Logger",
	"log/slog.Logger"}

// definesReader reports whether e is absent, or declares a variable through which nothing is changed.
func (r *readChecker) definesReader(e ast.Expr) bool {
	id, ok := e.(*ast.Ident)
	return e == nil || ok && (id.Name == "_" || r.Info.Defs[id] != nil && r.holderReads(r.Info.Defs[id]))
}

// holderReads reports whether nothing is changed through a local variable that receives a value.
func (r *readChecker) holderReads(v types.Object) bool {
	return isImmutable(v.Type()) || r.allUses(v, func(id *ast.Ident) bool { return r.reads(id) })
}

func (r *readChecker) allUses(o types.Object, ok func(*ast.Ident) bool) bool {
	if r.followed[o] {
		return true
	}
	r.followed[o] = true
	return every(r.References(o), ok)
}

func (r *readChecker) methodReads(method *types.Func) bool {
	receiver := method.Signature().Recv()
	return isImmutable(receiver.Type()) || r.FuncDecl(method) != nil && r.holderReads(receiver)
}

// libraryReader matches the full names of functions that neither change nor keep their arguments.
var libraryReader = regexp.MustCompile(`^(fmt\.(Sprint|Errorf)|strings\.Join|slices\.(Contains|Index|BinarySearch)$)`)

// calleeReads reports whether a call only reads its argument with the index i.
func (r *readChecker) calleeReads(call *ast.CallExpr, i int) bool {
	// The answer selects the hash in Variable.Definition, and saved states have the hash for "no" for these forms.
	switch call.Fun.(type) {
	case *ast.ParenExpr, *ast.IndexListExpr:
		return false
	}

	switch fn := r.Info.Uses[gosource.NameOf(call.Fun)].(type) {
	case *types.Builtin:
		return fn.Name() == "len" || fn.Name() == "cap"
	case *types.Func:
		if fn = fn.Origin(); r.FuncDecl(fn) == nil {
			return libraryReader.MatchString(fn.FullName())
		}
		params := fn.Signature().Params()
		return params.Len() == len(call.Args) && r.holderReads(params.At(i))
	}
	return false
}

// callersRead reports whether n is in a plain function whose callers all only read its result.
func (r *readChecker) callersRead(n ast.Node) bool {
	fn := r.FuncAround(n)
	return fn != nil && fn.Signature().Recv() == nil && r.allUses(fn, r.resultIsRead)
}

// resultIsRead reports whether id is called, and the result only read.
func (r *readChecker) resultIsRead(id *ast.Ident) bool {
	var fun ast.Node = id
	if selector, ok := r.Parent(id).(*ast.SelectorExpr); ok {
		fun = selector
	}
	call, ok := r.Parent(fun).(*ast.CallExpr)
	return ok && call.Fun == fun && r.reads(call)
}
