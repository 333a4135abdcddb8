package raftfsm

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// ReachableFromApply returns the user's function declarations and literals that applying an entry may run. The native
// search measures its coverage in that code.
//
// Unlike Reach, it includes the callbacks of libraries, and excludes the code that only fills a table of handlers. An
// interface or a function value can hold only what is mentioned in the result or in the setup, which is the machine's
// creation and the packages' initializers. That leaves out most of a server.
//
// hasWorkers is set if the code sends on a channel, and then waits for an answer.
func (c *Creation) ReachableFromApply() (code []ast.Node, hasWorkers bool) {
	s := c.source
	g := &applyGraph{Source: s, raftPath: c.Raft, seen: map[any]bool{}, hooks: []*regexp.Regexp{decodingHook}}

	// The setup supplies the types and function values that indirect calls may reach. An assertion such as `var _ I =
	// T{}` and the descriptors of protobuf mention types without making them part of the machine.
	setup := &reach{Source: s, seen: map[types.Object]bool{}, code: slices.Clone(c.code)}
	for _, n := range s.Initializers() {
		spec, _ := n.(*ast.ValueSpec)
		isAssertion := spec != nil && spec.Names[0].Name == "_" && spec.Type != nil
		if !isAssertion && !gosource.IsProtobuf(s.FileAt(n.Pos())) {
			setup.code = append(setup.code, n)
		}
	}
	setup.complete()
	g.configured = s.configuredLibraries(setup.code)
	g.pendingFuncs = s.functionValues(setup.code)
	for _, t := range setup.liveTypes {
		g.heldTypes = append(g.heldTypes, t)
	}

	for _, m := range c.Machines() {
		if c.Result.ApplyBatch != nil && m.ApplyBatch != nil { // raft then never calls Apply
			g.addFunction(m.ApplyBatch)
		} else {
			g.addFunction(m.Apply)
		}
	}

	// Iterate to a fixed point: new code has new indirect calls, and their targets are new code.
	for read := 0; read < len(g.code); g.addIndirect() {
		for ; read < len(g.code); read++ {
			ast.Inspect(g.code[read], g.visit)
		}
	}
	return g.code, g.hasWorkers
}

// configuredLibraries returns the packages to which code passes a value of one of the user's types, in a call or in a
// literal. Such a library may keep the value, and call its methods later.
func (s *Source) configuredLibraries(code []ast.Node) map[*types.Package]bool {
	configured := map[*types.Package]bool{}
	for e := range gosource.Nodes[ast.Expr](code...) {
		if name := typeNameOf(s.Info.Types[e].Type); name == nil || !s.Owns(name.Pkg()) {
			continue
		}
		if call, ok := s.Parent(e).(*ast.CallExpr); ok && s.Callee(call) != nil {
			configured[s.Callee(call).Pkg()] = true
		}
		for _, outer := range s.Enclosing(e) {
			if literal, ok := outer.(*ast.CompositeLit); ok && typeNameOf(s.Info.TypeOf(literal)) != nil {
				configured[typeNameOf(s.Info.TypeOf(literal)).Pkg()] = true
			}
		}
	}
	return configured
}

// These match the methods that libraries look for in a value of any type.
var (
	decodingHook = regexp.MustCompile(`^(Unmarshal|GobDecode$|CodecDecodeSelf$|DecodeMsg)`)
	encodingHook = regexp.MustCompile(`^(Marshal|Append(Text|Binary)$|GobEncode$|CodecEncodeSelf$|EncodeMsg|IsZero$)`)
	// hooksOf has the further methods that a library calls, by the name of its function or the path of its package.
	hooksOf = map[string]*regexp.Regexp{
		"Marshal": encodingHook, "MarshalIndent": encodingHook, "MarshalWrite": encodingHook, "Encode": encodingHook,
		"database/sql": regexp.MustCompile(`^(Scan|Value)$`),
		"errors":       regexp.MustCompile(`^(Is|As|Unwrap)$`),
		"MethodByName": regexp.MustCompile(`^[A-Z]`),
	}
)

// applyGraph is the state of one call of ReachableFromApply. It builds a call graph in the manner of rapid type
// analysis: an indirect call reaches only the types and function values that reached code mentions.
type applyGraph struct {
	*Source
	// raftPath is the import path of the machine's package raft.
	raftPath string
	// configured is the result of configuredLibraries for the setup.
	configured map[*types.Package]bool
	// code is the result so far.
	code []ast.Node
	// seen has the visited nodes, the called functions of libraries and their receivers' type names, and the configured
	// packages whose interfaces have been added.
	seen map[any]bool
	// hasWorkers is the second result.
	hasWorkers bool

	// heldTypes has the types that an interface may hold.
	heldTypes []types.Type
	// passedTypes has the types whose values the code may pass to a library.
	passedTypes []types.Type
	// pendingFuncs has the function values of the setup that are not in the result yet.
	pendingFuncs []ast.Expr
	// interfaceCalls has the methods of interfaces that the code or a library may call.
	interfaceCalls []interfaceCall
	// calledSignatures has the types of the function values that may be called.
	calledSignatures []*types.Signature
	// hooks match the methods that libraries may call on the passedTypes.
	hooks []*regexp.Regexp
}

// interfaceCall is a call of a method on a value of the interface receiver.
type interfaceCall struct {
	receiver *types.Interface
	method   *types.Func
}

// firstVisit adds key to g.seen, and reports whether it was missing.
func (g *applyGraph) firstVisit(key any) bool {
	isNew := !g.seen[key]
	g.seen[key] = true
	return isNew
}

// visit records the functions, types and calls that one node of the reached code mentions.
func (g *applyGraph) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		g.passedTypes = slices.AppendSeq(g.passedTypes, g.Info.Instances[n].TypeArgs.Types())
		switch o := g.Info.Uses[n].(type) {
		case *types.Func:
			g.addValue(n)
		case *types.TypeName:
			g.heldTypes = append(g.heldTypes, o.Type())
		case *types.Var: // a package variable may hold functions, as a table of handlers does
			if spec := g.Declaration(o); spec != nil && g.firstVisit(spec) {
				for _, e := range g.functionValues([]ast.Node{spec}) {
					g.addValue(e)
				}
			}
		}
	case *ast.CompositeLit:
		g.passedTypes = append(g.passedTypes, g.Info.TypeOf(n))
	case *ast.CallExpr:
		g.visitCall(n)
	case *ast.SendStmt:
		g.addWorkers(n)
	}
	return true
}

// addWorkers adds the functions that receive from a channel, if the sender then waits for an answer. Other receivers
// run after Apply has returned, so their coverage probes would not count for the entry.
func (g *applyGraph) addWorkers(send *ast.SendStmt) {
	var statement ast.Node = send
	if clause, ok := g.Parent(send).(*ast.CommClause); ok && clause.Comm == send {
		statement = gosource.Around[*ast.SelectStmt](g.Code, clause)
	}
	isAnswer := func(e *ast.UnaryExpr) bool { return e.Op == token.ARROW && e.Pos() > statement.End() }
	if gosource.First(g.Parent(statement), isAnswer) == nil {
		return
	}

	g.hasWorkers = true
	for _, use := range g.References(g.Info.Uses[gosource.NameOf(send.Chan)]) {
		switch ordered.Find(g.Enclosing(use), func(n ast.Node) bool { return gosource.NameOf(n) != use }).(type) {
		case *ast.UnaryExpr, *ast.RangeStmt:
			g.addFunction(g.FuncAround(use))
			if literal := gosource.Around[*ast.FuncLit](g.Code, use); literal != nil {
				g.addValue(literal)
			}
		}
	}
}

// visitCall records a call of a function value, and the arguments that a library may call or print.
func (g *applyGraph) visitCall(call *ast.CallExpr) {
	callee := g.Callee(call)
	isLibrary := callee != nil && !g.Owns(callee.Pkg())
	g.addDynamicCall(call.Fun)

	for _, arg := range call.Args {
		t := g.Info.TypeOf(arg)
		g.passedTypes = append(g.passedTypes, t)
		if !isLibrary || t == nil {
			continue
		}
		g.addDynamicCall(arg)
		if callee.Signature().Variadic() { // it may print the argument
			g.addFunction(gotypes.Method(gotypes.WithoutPointer(t), "String"))
		}
	}
}

// addDynamicCall records the signature of e, if e is a function value that is neither a literal nor a function's name.
func (g *applyGraph) addDynamicCall(e ast.Expr) {
	_, isLiteral := e.(*ast.FuncLit)
	if value := g.Info.Types[e]; value.IsValue() && !isLiteral && g.FuncOf(e) == nil {
		if signature, ok := value.Type.Underlying().(*types.Signature); ok {
			g.calledSignatures = ordered.Add(g.calledSignatures, signature)
		}
	}
}

// addValue adds a function literal, or the function that e names.
func (g *applyGraph) addValue(e ast.Expr) {
	fn := g.FuncOf(e)
	if fn == nil && g.firstVisit(e) {
		g.code = append(g.code, e)
	}

	// For x.Close, use the interface type of x. Fewer types implement it than the embedded io.Closer that declares the
	// method.
	if selector, ok := g.Parent(e).(*ast.SelectorExpr); ok && fn != nil && g.Info.Selections[selector] != nil {
		if receiver, ok := g.Info.Selections[selector].Recv().Underlying().(*types.Interface); ok {
			g.interfaceCalls = ordered.Add(g.interfaceCalls, interfaceCall{receiver, fn})
			g.addLibrary(fn)
			return
		}
	}
	g.addFunction(fn)
}

// addFunction adds the code that a call of fn runs. fn may be nil.
func (g *applyGraph) addFunction(fn *types.Func) {
	if fn == nil {
		return
	}
	if gotypes.IsAbstract(fn) {
		receiver := fn.Signature().Recv().Type().Underlying().(*types.Interface)
		g.interfaceCalls = ordered.Add(g.interfaceCalls, interfaceCall{receiver, fn})
	}
	if decl := g.FuncDecl(fn); decl != nil && g.firstVisit(decl) {
		g.code = append(g.code, decl)
	}
	g.addLibrary(fn)
}

// addLibrary records the methods that fn may call back, if fn belongs to a library.
func (g *applyGraph) addLibrary(fn *types.Func) {
	pkg := fn.Pkg()
	if pkg == nil || !g.firstVisit(fn) || g.Owns(pkg) {
		return
	}
	for _, key := range []string{fn.Name(), pkg.Path()} {
		if hook := hooksOf[key]; hook != nil {
			g.hooks = ordered.Add(g.hooks, hook)
		}
	}
	if receiver := fn.Signature().Recv(); receiver != nil {
		g.seen[typeNameOf(receiver.Type())] = true
	}

	// A library calls the methods of its interface parameters. A store also calls what it was configured with, such as
	// an indexer, so all interfaces of a configured package count. Those of the standard library and of raft have too
	// many implementations for that rule.
	wanted := typesOf(fn.Signature().Params())
	if g.configured[pkg] && g.firstVisit(pkg) && !g.IsStandard(pkg.Path()) && pkg.Path() != g.raftPath {
		for _, name := range gotypes.Objects[*types.TypeName](pkg) {
			wanted = append(wanted, name.Type())
		}
	}
	for _, t := range wanted {
		if receiver, ok := t.Underlying().(*types.Interface); ok {
			for method := range receiver.Methods() {
				g.interfaceCalls = ordered.Add(g.interfaceCalls, interfaceCall{receiver, method})
			}
		}
	}
}

// addIndirect adds the targets of the indirect calls so far: function values, methods of interfaces, and hooks.
func (g *applyGraph) addIndirect() {
	g.pendingFuncs = slices.DeleteFunc(g.pendingFuncs, func(e ast.Expr) bool {
		mayRun := g.mayRun(e)
		if mayRun {
			g.addValue(e)
		}
		return mayRun
	})

	held := g.ownTypesIn(g.heldTypes)
	for i := 0; i < len(g.interfaceCalls); i++ { // an embedded interface adds to the list
		call := g.interfaceCalls[i]
		for _, t := range held {
			found, _, _ := types.LookupFieldOrMethod(t, true, call.method.Pkg(), call.method.Name())
			if method, ok := found.(*types.Func); ok && mayImplement(t, call.receiver) {
				g.addFunction(method)
				g.passedTypes = append(g.passedTypes, t) // a command may be decoded through its interface
			}
		}
	}

	for _, t := range g.ownTypesIn(g.passedTypes) {
		for method := range t.Methods() {
			if slices.ContainsFunc(g.hooks, func(hook *regexp.Regexp) bool { return hook.MatchString(method.Name()) }) {
				g.addFunction(method)
			}
		}
	}
}

// mayRun reports whether the code so far may call e, a function value of the setup.
func (g *applyGraph) mayRun(e ast.Expr) bool {
	if call, ok := g.Parent(e).(*ast.CallExpr); ok && g.Callee(call) != nil && !g.Owns(g.Callee(call).Pkg()) {
		// e is passed to a library. A constructor keeps it, as a tree keeps its comparison, and any method of the
		// result may call it. A transaction or a cleanup does not keep it. Of the functions without results, only a
		// Store does.
		switch results, _ := gotypes.Results(g.Callee(call)); {
		case len(results) == 0 && g.Callee(call).Name() != "Store":
			return false
		case len(results) > 0 && typeNameOf(results[0]) != nil && g.seen[typeNameOf(results[0])]:
			return true
		}
	}

	if field, ok := g.Parent(e).(*ast.KeyValueExpr); ok { // such as New of a sync.Pool
		if name := typeNameOf(g.Info.TypeOf(g.Parent(field).(ast.Expr))); name != nil && g.seen[name] {
			return true
		}
	}

	own, ok := g.Info.TypeOf(e).(*types.Signature)
	return ok && slices.ContainsFunc(g.calledSignatures, func(called *types.Signature) bool {
		return gotypes.HaveAlikeParts(own, called)
	})
}

// ownTypesIn returns the user's concrete types among roots and their parts. A root is nil after a type error.
func (g *applyGraph) ownTypesIn(roots []types.Type) (own []*types.Named) {
	ordered.Closure(func(t types.Type) []types.Type {
		named, isNamed := types.Unalias(t).(*types.Named)
		switch {
		case t == nil || types.IsInterface(t):
			return nil
		case isNamed && !g.Owns(named.Obj().Pkg()):
			return slices.Collect(named.TypeArgs().Types())
		case isNamed:
			own = append(own, named)
		}
		return gotypes.Parts(t)
	}, roots...)
	return own
}

// mayImplement reports whether a *t has the methods of i, for some type arguments.
func mayImplement(t *types.Named, i *types.Interface) bool {
	for wanted := range i.Methods() {
		found, _, _ := types.LookupFieldOrMethod(t, true, wanted.Pkg(), wanted.Name())
		if found == nil {
			return false
		}
		if !gotypes.IsAlike(found.Type(), wanted.Type()) {
			return false
		}
	}
	return true
}

func typesOf(variables *types.Tuple) (all []types.Type) {
	for v := range variables.Variables() {
		all = append(all, v.Type())
	}
	return all
}

// typeNameOf returns the name of t or of the type that it points to, or nil.
func typeNameOf(t types.Type) *types.TypeName {
	if named, ok := gotypes.WithoutPointer(t).(*types.Named); ok {
		return named.Obj()
	}
	return nil
}
