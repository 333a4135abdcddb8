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

	// ssa is nil until the first Graph is built.
	ssa *ssa.Program
	// whole caches the result of Whole.
	whole *Graph
}

// New returns the program of code. Files that are added to code after the first Graph was built are not part of it.
func New(code *gosource.Code) *Program { return &Program{Code: code} }

// Graph is the call graph of a part of a program, with the summaries of its functions. Dynamic calls are resolved by
// variable type analysis (VTA).
type Graph struct {
	*Program
	// scope has the top-level declarations of that part.
	scope []ast.Node
	// inScope is scope as a set.
	inScope map[ast.Node]bool
	// byFile has the functions of scope, with their literals and generic instances.
	byFile map[*token.File][]*ssa.Function
	// mentionedTypes caches typesInScope.
	mentionedTypes []types.Type
	// implementations caches Implementations, by the interface's method.
	implementations map[*types.Func][]*types.Func
	// dynamicCallees has VTA's callees for each call of a function value or of an interface's method.
	dynamicCallees map[ssa.CallInstruction][]*ssa.Function
	// summaries has the summaries so far. They are computed on demand.
	summaries map[*ssa.Function]*summary
	// worklist has the functions that must be summarized again, because a callee's summary has grown.
	worklist []*ssa.Function
	// resultPathCache caches resultPaths.
	resultPathCache map[*ssa.Function][]accessPath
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
		dynamicCallees: map[ssa.CallInstruction][]*ssa.Function{}, summaries: map[*ssa.Function]*summary{},
		implementations: map[*types.Func][]*types.Func{}, resultPathCache: map[*ssa.Function][]accessPath{}}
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

// resolveCalls runs VTA over the scope, and fills dynamicCallees.
func (g *Graph) resolveCalls() {
	if g.ssa == nil {
		g.createPackages()
	}

	for _, node := range vta.CallGraph(g.findFunctions(), nil).Nodes {
		for _, edge := range node.Out {
			if edge.Site.Common().StaticCallee() == nil {
				g.dynamicCallees[edge.Site] = append(g.dynamicCallees[edge.Site], edge.Callee.Func)
			}
		}
	}

	// The order of VTA's edges is random, and findings become part of a module's bytes.
	for _, callees := range g.dynamicCallees {
		slices.SortFunc(callees, func(a, b *ssa.Function) int { return cmp.Compare(a.String(), b.String()) })
	}
}

// createPackages creates the SSA packages. Libraries get no syntax, so their functions have no bodies.
func (p *Program) createPackages() {
	p.ssa = ssa.NewProgram(p.Fset, ssa.InstantiateGenerics)
	for _, user := range p.UserPackages {
		for _, imported := range user.Types.Imports() {
			if p.ssa.Package(imported) == nil {
				p.ssa.CreatePackage(imported, nil, nil, true)
			}
		}

		// The user's packages share one Info, but each has its own order of initialization.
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
		if fn == nil || found[fn] || !g.includes(fn) {
			continue
		}
		found[fn] = true
		if fn.Syntax() != nil {
			file := g.Fset.File(fn.Syntax().Pos())
			g.byFile[file] = append(g.byFile[file], fn)
		}

		for _, instr := range instructions(fn) {
			queue = append(queue, mentionedBy(instr)...)

			// Once a value is in an interface, any of its methods may be called.
			if boxed, ok := instr.(*ssa.MakeInterface); ok {
				queue = append(queue, g.methodsOf(boxed.X.Type(), func(string) bool { return true })...)
			}
		}
	}
	return found
}

// includes reports whether fn lies in the scope, or has no source.
func (g *Graph) includes(fn *ssa.Function) bool {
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

// functionsIn returns the functions that may have instructions in n: those around n, and those within it.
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
	// certainty caps the answers for the function's effects at this call. It is Yes, or Unknown if the edge of the call
	// graph may be spurious.
	certainty Certainty
}

// calleesOf returns the functions that a call may run, if the source shows any.
func (g *Graph) calleesOf(call ssa.CallInstruction) (callees []callee) {
	common, found, certainty := call.Common(), g.dynamicCallees[call], Yes
	if fn := common.StaticCallee(); fn != nil {
		return []callee{{fn, Yes}}
	}

	// VTA is context-insensitive: a helper such as withLock(f) has the functions of all its callers as callees,
	// although only one of them runs for each caller.
	if _, isPassed := common.Value.(*ssa.Parameter); isPassed && !common.IsInvoke() && len(found) > 1 {
		certainty = Unknown
	}
	for _, fn := range found {
		callees = append(callees, callee{fn, certainty})
	}
	if !common.IsInvoke() || !g.Owns(common.Method.Pkg()) {
		return callees
	}

	// VTA loses a value that passes through a library, as a decoded command does. So each of the user's implementations
	// of the user's interface is a callee too. They are uncertain if VTA has found callees itself.
	if found != nil {
		certainty = Unknown
	}
	if _, known := g.implementations[common.Method]; !known {
		g.implementations[common.Method] = g.Implementations(common.Method)
	}
	for _, method := range g.implementations[common.Method] {
		if fn := g.ssa.FuncValue(method); fn != nil && g.includes(fn) && !slices.Contains(found, fn) {
			callees = append(callees, callee{fn, certainty})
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

// instructions returns the instructions of fn, each with its position. An implicit one, such as a conversion, gets the
// position of the next in its block, which usually consumes its value, or else that of the previous.
func instructions(fn *ssa.Function) iter.Seq2[token.Pos, ssa.Instruction] {
	return func(yield func(token.Pos, ssa.Instruction) bool) {
		var pos token.Pos
		for _, block := range fn.Blocks {
			// next is the index of the instruction from which pos was taken. Keeping it avoids a quadratic search:
			// an array literal has thousands of consecutive instructions without a position.
			next := -1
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

// explicitPosition returns the position that SSA gives an instruction, or token.NoPos.
func explicitPosition(instr ssa.Instruction) token.Pos {
	switch instr := instr.(type) {
	case ssa.CallInstruction:
		return instr.Common().Pos()
	case *ssa.MakeClosure:
		return cmp.Or(instr.Pos(), instr.Fn.Pos())
	}
	return instr.Pos()
}
