package effects

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"iter"
	"slices"

	"golang.org/x/tools/go/callgraph/vta"
	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// Program is the user's code in SSA form. Its packages are built when a Graph first needs them.
type Program struct {
	*gosource.Code
	// Failure is set if x/tools could not convert the code, as with syntax that is newer than it. Every answer is then
	// Unknown, and no site names a variable.
	Failure error

	ssa   *ssa.Program
	whole *Graph
}

// New returns the program of code. It lacks the files that code gains after the first Graph.
func New(code *gosource.Code) *Program { return &Program{Code: code} }

// Graph has the calls within a part of a program.
type Graph struct {
	*Program
	// scope has the declarations of that part, and byFile their functions, literals and generic instances too.
	scope   []ast.Node
	inScope map[ast.Node]bool
	byFile  map[*token.File][]*ssa.Function
	// These cache typesInScope and Implementations.
	mentioned       []types.Type
	implementations map[*types.Func][]*types.Func
	// dynamic has the callees of function values and of interfaces' methods.
	dynamic   map[ssa.CallInstruction][]*ssa.Function
	summaries map[*ssa.Function]*summary
	// stale has the functions that have used a summary which has grown since.
	stale []*ssa.Function
	// returned caches resultHolders.
	returned map[*ssa.Function][]holder
}

// Whole returns the graph of all the user's code.
func (p *Program) Whole() *Graph {
	if p.whole == nil {
		var scope []ast.Node
		for _, o := range p.Declared() {
			scope = append(scope, p.Declaration(o))
		}
		p.whole = p.Within(scope)
	}
	return p.whole
}

// Within returns the graph of a program that runs only the declarations in scope. An interface then holds none of the
// types that other code would put into it, such as the store on disk of the server around a machine.
func (p *Program) Within(scope []ast.Node) *Graph {
	g := &Graph{Program: p, scope: scope, inScope: map[ast.Node]bool{}, byFile: map[*token.File][]*ssa.Function{},
		dynamic: map[ssa.CallInstruction][]*ssa.Function{}, summaries: map[*ssa.Function]*summary{},
		implementations: map[*types.Func][]*types.Func{}, returned: map[*ssa.Function][]holder{}}
	for _, decl := range scope {
		g.inScope[decl] = true
	}
	p.guard(g.resolveCalls)
	return g
}

// guard runs work unless the analysis has failed, and turns its panic into the Failure. The user's program compiles, so
// a fault of this analysis must not end its build.
func (p *Program) guard(work func()) {
	defer func() {
		if reason := recover(); reason != nil {
			p.Failure = fmt.Errorf("%v", reason)
		}
	}()
	if p.Failure == nil {
		work()
	}
}

func (g *Graph) resolveCalls() {
	if g.ssa == nil {
		g.createPackages()
	}
	for _, node := range vta.CallGraph(g.findFunctions(), nil).Nodes {
		for _, edge := range node.Out {
			if edge.Site.Common().StaticCallee() == nil {
				g.dynamic[edge.Site] = append(g.dynamic[edge.Site], edge.Callee.Func)
			}
		}
	}

	// The order of VTA's edges is random, and findings become part of a module's bytes.
	for _, callees := range g.dynamic {
		slices.SortFunc(callees, func(a, b *ssa.Function) int { return cmp.Compare(a.String(), b.String()) })
	}
}

func (p *Program) createPackages() {
	p.ssa = ssa.NewProgram(p.Fset, ssa.InstantiateGenerics)
	for _, user := range p.Users {
		for _, imported := range user.Types.Imports() {
			if p.ssa.Package(imported) == nil {
				p.ssa.CreatePackage(imported, nil, nil, true)
			}
		}
		info := *p.Info
		info.InitOrder = user.InitOrder
		p.ssa.CreatePackage(user.Types, user.Files, &info, true)
	}
}

// findFunctions returns the functions of scope, the wrappers and libraries' functions that they mention, and those
// that initialize their packages. It fills byFile.
func (g *Graph) findFunctions() map[*ssa.Function]bool {
	var queue []*ssa.Function
	for _, decl := range g.scope {
		pkg := g.ssa.Package(g.PackageAt(decl.Pos()).Types)
		pkg.Build()
		queue = append(queue, pkg.Func("init"))
		if fn, ok := decl.(*ast.FuncDecl); ok {
			queue = append(queue, g.ssa.FuncValue(g.Info.Defs[fn.Name].(*types.Func)))
		}
	}

	found := map[*ssa.Function]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		fn := queue[0]
		if fn == nil || found[fn] || !g.admits(fn) {
			continue
		}
		found[fn] = true
		if fn.Syntax() != nil {
			file := g.Fset.File(fn.Syntax().Pos())
			g.byFile[file] = append(g.byFile[file], fn)
		}

		for _, instr := range instructions(fn) {
			queue = append(queue, mentionedBy(instr)...)
			if boxed, ok := instr.(*ssa.MakeInterface); ok {
				queue = append(queue, g.methodsOf(boxed.X.Type(), func(string) bool { return true })...)
			}
		}
	}
	return found
}

// admits reports whether fn lies in the scope, or has no source.
func (g *Graph) admits(fn *ssa.Function) bool {
	return fn.Syntax() == nil || g.inScope[fn.Syntax()] ||
		slices.ContainsFunc(g.Enclosing(fn.Syntax()), func(n ast.Node) bool { return g.inScope[n] })
}

// methodsOf returns the wanted methods of t.
func (g *Graph) methodsOf(t types.Type, wanted func(name string) bool) (methods []*ssa.Function) {
	for selection := range g.ssa.MethodSets.MethodSet(t).Methods() {
		if !wanted(selection.Obj().Name()) {
			continue
		}
		if fn := g.ssa.MethodValue(selection); fn != nil { // it is nil if abstract or generic
			methods = append(methods, fn)
		}
	}
	return methods
}

// functionsIn returns the functions whose instructions may stand in n.
func (g *Graph) functionsIn(n ast.Node) (functions []*ssa.Function) {
	isInFunction := false
	for _, fn := range g.byFile[g.Fset.File(n.Pos())] {
		isAround := gosource.Has(fn.Syntax(), n.Pos())
		if isAround || gosource.Has(n, fn.Syntax().Pos()) {
			functions = append(functions, fn)
		}
		isInFunction = isInFunction || isAround
	}

	// One synthetic function computes the values of all variables of a package.
	if !isInFunction {
		functions = append(functions, g.ssa.Package(g.PackageAt(n.Pos()).Types).Func("init"))
	}
	return functions
}

// callee is a function that a call may run.
type callee struct {
	*ssa.Function
	// limit is Yes, or Unknown if the function may belong only to other runs of the call.
	limit Answer
}

// calleesOf returns the functions that a call may run, if the source shows any.
func (g *Graph) calleesOf(call ssa.CallInstruction) (callees []callee) {
	common, found, limit := call.Common(), g.dynamic[call], Yes
	if fn := common.StaticCallee(); fn != nil {
		return []callee{{fn, Yes}}
	}

	// A helper such as withLock(f) has the callees of all its callers, and only one of them runs for each.
	if _, isPassed := common.Value.(*ssa.Parameter); isPassed && !common.IsInvoke() && len(found) > 1 {
		limit = Unknown
	}
	for _, fn := range found {
		callees = append(callees, callee{fn, limit})
	}
	if !common.IsInvoke() || !g.Owns(common.Method.Pkg()) {
		return callees
	}

	// VTA loses a value that passes through a library, as a decoded command does. Any of the user's types may be it.
	if found != nil {
		limit = Unknown
	}
	if _, known := g.implementations[common.Method]; !known {
		g.implementations[common.Method] = g.Implementations(common.Method)
	}
	for _, method := range g.implementations[common.Method] {
		if fn := g.ssa.FuncValue(method); fn != nil && g.admits(fn) && !slices.Contains(found, fn) {
			callees = append(callees, callee{fn, limit})
		}
	}
	return callees
}

// mentionedBy returns the functions that an instruction calls by name, or uses as values.
func mentionedBy(instr ssa.Instruction) (functions []*ssa.Function) {
	for _, operand := range instr.Operands(nil) {
		if fn, ok := (*operand).(*ssa.Function); ok {
			functions = append(functions, fn)
		}
	}
	return functions
}

// instructions returns those of fn, each with its position. An implicit one, such as a conversion, gets the position
// of the next in its block, which usually consumes its value, or else that of the previous.
func instructions(fn *ssa.Function) iter.Seq2[token.Pos, ssa.Instruction] {
	return func(yield func(token.Pos, ssa.Instruction) bool) {
		var pos token.Pos
		for _, block := range fn.Blocks {
			next := -1 // the index of the instruction that has pos. An array literal has thousands without one in a row
			for i, instr := range block.Instrs {
				if i > next {
					for next = i; next < len(block.Instrs) && !explicitPosition(block.Instrs[next]).IsValid(); {
						next++
					}
					if next < len(block.Instrs) {
						pos = explicitPosition(block.Instrs[next])
					}
				}
				if !yield(pos, instr) {
					return
				}
			}
		}
	}
}

func explicitPosition(instr ssa.Instruction) token.Pos {
	switch instr := instr.(type) {
	case ssa.CallInstruction:
		return instr.Common().Pos()
	case *ssa.MakeClosure:
		return cmp.Or(instr.Pos(), instr.Fn.Pos())
	}
	return instr.Pos()
}
