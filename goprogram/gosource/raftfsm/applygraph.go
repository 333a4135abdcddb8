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

// BelowApply returns the user's function declarations and literals that an entry may run. Unlike Reach, it has the
// callbacks of libraries, and lacks the code that only fills a table of handlers. Interfaces and function values can
// hold what that code, the machine's creation or an initializer mentions, which leaves out most of a server.
//
// hasWorkers is set if that code sends on a channel, and then waits for an answer.
func (c *Creation) BelowApply() (code []ast.Node, hasWorkers bool) {
	s := c.source
	b := &below{Source: s, raft: c.Raft, seen: map[any]bool{}, hooks: []*regexp.Regexp{decodingHook}}

	setup := &reach{Source: s, seen: map[types.Object]bool{}, code: slices.Clone(c.code)}
	for _, n := range s.Initializers() {
		spec, _ := n.(*ast.ValueSpec)
		isAssertion := spec != nil && spec.Names[0].Name == "_" && spec.Type != nil
		if !isAssertion && !gosource.IsProtobuf(s.FileAt(n.Pos())) {
			setup.code = append(setup.code, n)
		}
	}
	setup.complete()
	b.configured = s.configuredLibraries(setup.code)
	b.values = s.functionValues(setup.code)
	for _, t := range setup.mentioned {
		b.held = append(b.held, t)
	}

	for _, m := range c.Machines() {
		if c.Result.ApplyBatch != nil && m.ApplyBatch != nil { // raft then never calls Apply
			b.addFunction(m.ApplyBatch)
		} else {
			b.addFunction(m.Apply)
		}
	}
	for read := 0; read < len(b.code); b.addIndirect() {
		for ; read < len(b.code); read++ {
			ast.Inspect(b.code[read], b.visit)
		}
	}
	return b.code, b.hasWorkers
}

// configuredLibraries returns the packages whose functions or struct literals get a value of the user's types in code.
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
	// hooksOf is by the name of a library's function or the path of its package.
	hooksOf = map[string]*regexp.Regexp{
		"Marshal": encodingHook, "MarshalIndent": encodingHook, "MarshalWrite": encodingHook, "Encode": encodingHook,
		"database/sql": regexp.MustCompile(`^(Scan|Value)$`),
		"errors":       regexp.MustCompile(`^(Is|As|Unwrap)$`),
		"MethodByName": regexp.MustCompile(`^[A-Z]`),
	}
)

// below is the state of one BelowApply.
type below struct {
	*Source
	raft       string
	configured map[*types.Package]bool
	// code is the result so far. seen has its nodes, and the libraries' packages and types whose functions it calls.
	code []ast.Node
	seen map[any]bool
	// hasWorkers is the other result.
	hasWorkers bool

	// held has the types that interfaces may hold, and passed those that the code may hand to a library.
	held, passed []types.Type
	// values has the function values of the setup that are not in the result yet.
	values []ast.Expr
	// These are the indirect calls: of interfaces' methods, of function values, and by libraries.
	methods    []interfaceCall
	signatures []*types.Signature
	hooks      []*regexp.Regexp
}

type interfaceCall struct {
	receiver *types.Interface
	method   *types.Func
}

func (b *below) isNew(key any) bool {
	isNew := !b.seen[key]
	b.seen[key] = true
	return isNew
}

func (b *below) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		b.passed = slices.AppendSeq(b.passed, b.Info.Instances[n].TypeArgs.Types())
		switch o := b.Info.Uses[n].(type) {
		case *types.Func:
			b.addValue(n)
		case *types.TypeName:
			b.held = append(b.held, o.Type())
		case *types.Var:
			if spec := b.Declaration(o); spec != nil && b.isNew(spec) {
				for _, e := range b.functionValues([]ast.Node{spec}) {
					b.addValue(e)
				}
			}
		}
	case *ast.CompositeLit:
		b.passed = append(b.passed, b.Info.TypeOf(n))
	case *ast.CallExpr:
		b.visitCall(n)
	case *ast.SendStmt:
		b.addWorkers(n)
	}
	return true
}

// addWorkers adds the functions that receive from a channel, if the sender then waits for an answer. Other receivers
// run after Apply has returned, so their probes would not count.
func (b *below) addWorkers(send *ast.SendStmt) {
	var statement ast.Node = send
	if clause, ok := b.Parent(send).(*ast.CommClause); ok && clause.Comm == send {
		statement = gosource.Around[*ast.SelectStmt](b.Code, clause)
	}
	isAnswer := func(e *ast.UnaryExpr) bool { return e.Op == token.ARROW && e.Pos() > statement.End() }
	if gosource.First(b.Parent(statement), isAnswer) == nil {
		return
	}

	b.hasWorkers = true
	for _, use := range b.References(b.Info.Uses[gosource.NameOf(send.Chan)]) {
		switch ordered.Find(b.Enclosing(use), func(n ast.Node) bool { return gosource.NameOf(n) != use }).(type) {
		case *ast.UnaryExpr, *ast.RangeStmt:
			b.addFunction(b.FuncAround(use))
			if literal := gosource.Around[*ast.FuncLit](b.Code, use); literal != nil {
				b.addValue(literal)
			}
		}
	}
}

func (b *below) visitCall(call *ast.CallExpr) {
	callee := b.Callee(call)
	isLibrary := callee != nil && !b.Owns(callee.Pkg())
	b.mayCall(call.Fun)

	for _, arg := range call.Args {
		t := b.Info.TypeOf(arg)
		b.passed = append(b.passed, t)
		if !isLibrary || t == nil {
			continue
		}
		b.mayCall(arg)
		if callee.Signature().Variadic() { // it may print the argument
			b.addFunction(gotypes.Method(gotypes.WithoutPointer(t), "String"))
		}
	}
}

// mayCall notes a call of e, if that is a function whose code e does not show.
func (b *below) mayCall(e ast.Expr) {
	_, isLiteral := e.(*ast.FuncLit)
	if value := b.Info.Types[e]; value.IsValue() && !isLiteral && b.FuncOf(e) == nil {
		if signature, ok := value.Type.Underlying().(*types.Signature); ok {
			b.signatures = ordered.Add(b.signatures, signature)
		}
	}
}

// addValue adds a function literal, or the function that e names.
func (b *below) addValue(e ast.Expr) {
	fn := b.FuncOf(e)
	if fn == nil && b.isNew(e) {
		b.code = append(b.code, e)
	}

	// Fewer types fit the operand's interface than an embedded one, such as io.Closer.
	if selector, ok := b.Parent(e).(*ast.SelectorExpr); ok && fn != nil && b.Info.Selections[selector] != nil {
		if receiver, ok := b.Info.Selections[selector].Recv().Underlying().(*types.Interface); ok {
			b.methods = ordered.Add(b.methods, interfaceCall{receiver, fn})
			b.addLibrary(fn)
			return
		}
	}
	b.addFunction(fn)
}

// addFunction adds the code that a call of fn runs. fn may be nil.
func (b *below) addFunction(fn *types.Func) {
	if fn == nil {
		return
	}
	if gotypes.IsAbstract(fn) {
		receiver := fn.Signature().Recv().Type().Underlying().(*types.Interface)
		b.methods = ordered.Add(b.methods, interfaceCall{receiver, fn})
	}
	if decl := b.FuncDecl(fn); decl != nil && b.isNew(decl) {
		b.code = append(b.code, decl)
	}
	b.addLibrary(fn)
}

// addLibrary notes the methods that fn may call back, if it is a library's.
func (b *below) addLibrary(fn *types.Func) {
	pkg := fn.Pkg()
	if pkg == nil || !b.isNew(fn) || b.Owns(pkg) {
		return
	}
	for _, key := range []string{fn.Name(), pkg.Path()} {
		if hook := hooksOf[key]; hook != nil {
			b.hooks = ordered.Add(b.hooks, hook)
		}
	}
	if receiver := fn.Signature().Recv(); receiver != nil {
		b.seen[typeNameOf(receiver.Type())] = true
	}

	// A store calls what it was configured with, such as an indexer. The interfaces of the standard library and of raft
	// fit too much for that rule.
	wanted := typesOf(fn.Signature().Params())
	if b.configured[pkg] && b.isNew(pkg) && !b.IsStandard(pkg.Path()) && pkg.Path() != b.raft {
		for _, name := range gotypes.Objects[*types.TypeName](pkg) {
			wanted = append(wanted, name.Type())
		}
	}
	for _, t := range wanted {
		if receiver, ok := t.Underlying().(*types.Interface); ok {
			for method := range receiver.Methods() {
				b.methods = ordered.Add(b.methods, interfaceCall{receiver, method})
			}
		}
	}
}

// addIndirect adds the targets of the indirect calls so far.
func (b *below) addIndirect() {
	b.values = slices.DeleteFunc(b.values, func(e ast.Expr) bool {
		mayRun := b.mayRun(e)
		if mayRun {
			b.addValue(e)
		}
		return mayRun
	})

	held := b.ownTypesIn(b.held)
	for i := 0; i < len(b.methods); i++ { // an embedded interface adds to them
		call := b.methods[i]
		for _, t := range held {
			found, _, _ := types.LookupFieldOrMethod(t, true, call.method.Pkg(), call.method.Name())
			if method, ok := found.(*types.Func); ok && mayImplement(t, call.receiver) {
				b.addFunction(method)
				b.passed = append(b.passed, t) // a command may be decoded through its interface
			}
		}
	}

	for _, t := range b.ownTypesIn(b.passed) {
		for method := range t.Methods() {
			if slices.ContainsFunc(b.hooks, func(hook *regexp.Regexp) bool { return hook.MatchString(method.Name()) }) {
				b.addFunction(method)
			}
		}
	}
}

// mayRun reports whether the code so far may call a function value of the setup.
func (b *below) mayRun(e ast.Expr) bool {
	if call, ok := b.Parent(e).(*ast.CallExpr); ok && b.Callee(call) != nil && !b.Owns(b.Callee(call).Pkg()) {
		// A library's constructor keeps it, as a tree keeps its order. A transaction or a cleanup does not.
		switch results, _ := gotypes.Results(b.Callee(call)); {
		case len(results) == 0 && b.Callee(call).Name() != "Store":
			return false
		case len(results) > 0 && typeNameOf(results[0]) != nil && b.seen[typeNameOf(results[0])]:
			return true
		}
	}

	if field, ok := b.Parent(e).(*ast.KeyValueExpr); ok { // such as New of a sync.Pool
		if name := typeNameOf(b.Info.TypeOf(b.Parent(field).(ast.Expr))); name != nil && b.seen[name] {
			return true
		}
	}

	own, ok := b.Info.TypeOf(e).(*types.Signature)
	return ok && slices.ContainsFunc(b.signatures, func(called *types.Signature) bool {
		return gotypes.HaveAlikeParts(own, called)
	})
}

// ownTypesIn returns the user's concrete types among roots and their parts. A root is nil after a type error.
func (b *below) ownTypesIn(roots []types.Type) (own []*types.Named) {
	ordered.Closure(func(t types.Type) []types.Type {
		named, isNamed := types.Unalias(t).(*types.Named)
		switch {
		case t == nil || types.IsInterface(t):
			return nil
		case isNamed && !b.Owns(named.Obj().Pkg()):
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
