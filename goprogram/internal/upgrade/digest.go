package upgrade

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// digester hashes parts of the user's source together with all declarations that they use. An upgrade compares such
// hashes to learn whether two versions have the same code for a function or for the value of a variable. Comments and
// layout do not count.
type digester struct {
	*Source
	// nodes caches the results of hashNode.
	nodes map[ast.Node]*hashedNode
	// environment is a hash of what else decides the behaviour of code: libraries, Go, and the linker's variables.
	environment string
}

// hashedNode describes a declaration, a function literal or another piece of syntax.
type hashedNode struct {
	// hash covers the node's own syntax, and not the declarations that it uses.
	hash string
	// uses has the user's declarations that the node names directly.
	uses []ast.Node
}

func newDigester(s *Source) *digester {
	d := &digester{Source: s, nodes: map[ast.Node]*hashedNode{}}

	// The syntax does not show the contents of embedded files. So with package embed, the environment covers all
	// compiled packages, the user's too.
	embeds := slices.ContainsFunc(s.UserPackages, func(p *gosource.Checked) bool {
		return slices.ContainsFunc(p.Types.Imports(), func(i *types.Package) bool { return i.Path() == "embed" })
	})
	d.environment = s.hashPackages(func(l *gosource.Listed) bool { return embeds || !l.IsUsers() && !l.Standard })
	return d
}

// hashPackages returns a hash of the compiled packages that satisfy keep, of Go's runtime and of the linker's variables.
func (s *Source) hashPackages(keep func(*gosource.Listed) bool) string {
	ids := slices.Clone(s.LinkerVariables)
	for _, l := range s.All {
		if keep(l) || l.ImportPath == "runtime" {
			ids = append(ids, l.BuildID)
		}
	}
	return shortHash(ids)
}

func shortHash(texts []string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", texts))
	return fmt.Sprintf("%x", sum[:8])
}

// hashNode returns the hash of n's own syntax, with the declarations that n names.
func (d *digester) hashNode(n ast.Node) *hashedNode {
	if p := d.nodes[n]; p != nil {
		return p
	}

	p := &hashedNode{}
	var tokens []string
	ast.Inspect(n, func(n ast.Node) bool {
		if _, isComment := n.(*ast.CommentGroup); isComment {
			return false
		}
		tokens = append(tokens, fmt.Sprintf("%T %s", n, textOf(n)))
		if id, ok := n.(*ast.Ident); ok {
			p.uses = append(p.uses, d.declarationsOf(d.Info.Uses[id])...)
		}
		return true
	})
	p.hash = shortHash(tokens)
	d.nodes[n] = p
	return p
}

// textOf returns the name, value or operator of a node, if it has one.
func textOf(n ast.Node) string {
	switch n := n.(type) {
	case *ast.Ident:
		return n.Name
	case *ast.BasicLit:
		return n.Value
	case *ast.BinaryExpr:
		return n.Op.String()
	case *ast.UnaryExpr:
		return n.Op.String()
	case *ast.AssignStmt:
		return n.Tok.String()
	case *ast.IncDecStmt:
		return n.Tok.String()
	case *ast.BranchStmt:
		return n.Tok.String()
	case *ast.SliceExpr:
		return fmt.Sprint(n.Low != nil, n.High != nil)
	}
	return ""
}

// declarationsOf returns the user's declaration of o, if any. For an interface's method, it returns all the user's
// methods of that name.
func (d *digester) declarationsOf(o types.Object) (all []ast.Node) {
	if fn, ok := o.(*types.Func); ok && gotypes.IsAbstract(fn) {
		for _, method := range d.MethodsNamed(fn.Name()) {
			all = append(all, d.Declaration(method))
		}
		return all
	}

	decl := d.Declaration(o)
	if decl == nil {
		return nil
	}
	if _, isConstant := o.(*types.Const); isConstant { // its value may depend on its place in the group
		decl = d.Parent(decl)
	}
	return []ast.Node{decl}
}

// closure returns roots and the declarations that they use, directly or not.
func (d *digester) closure(roots ...ast.Node) []ast.Node {
	return ordered.Closure(func(n ast.Node) []ast.Node { return d.hashNode(n).uses }, roots...)
}

// hashCode returns the hash of n and of the functions, variables and constants that it uses, directly or not. It leaves
// out types, which an upgrade converts, and libraries, which an upgrade cannot judge.
func (d *digester) hashCode(n ast.Node) string {
	isType := func(n ast.Node) bool { _, ok := n.(*ast.TypeSpec); return ok }
	return d.hash(slices.DeleteFunc(d.closure(n), isType), "")
}

// hashInitializer returns a hash that is equal for two versions only if nodes compute the same values in both.
func (d *digester) hashInitializer(nodes []ast.Node) string { return d.hash(nodes, d.environment) }

// hash combines context with the hashes of nodes, regardless of their order.
func (d *digester) hash(nodes []ast.Node, context string) string {
	hashes := []string{context}
	for _, n := range nodes {
		hashes = append(hashes, d.hashNode(n).hash)
	}
	slices.Sort(hashes)
	return shortHash(hashes)
}

// initialization returns the code that may run before New has returned.
func (d *digester) initialization(constructor *types.Func) []ast.Node {
	return d.closure(d.initializers(constructor)...)
}

// initializers returns New, the init functions and the initializers of package variables.
func (d *digester) initializers(constructor *types.Func) []ast.Node {
	return slices.Concat(d.declarationsOf(constructor), d.Initializers())
}

// functionValues returns state.Config.Functions: the user's functions that are used as values, and that a field can
// therefore hold. At run time, a function value shows its file and line, by which the upgrade finds its hash.
func (d *digester) functionValues() map[string][]state.Function {
	byFile := map[string][]state.Function{}
	for value := range gosource.Nodes[ast.Expr](d.Files...) {
		if !d.isFunctionValue(value) {
			continue
		}
		for _, n := range d.functionsOf(value) {
			if name := d.fileName(n.Pos()); name != "" {
				byFile[name] = ordered.Add(byFile[name], state.Function{FirstLine: d.Fset.Position(n.Pos()).Line,
					LastLine: d.Fset.Position(n.End()).Line, Hash: d.hashCode(n)})
			}
		}
	}
	return byFile
}

// wrappedValues returns state.Config.Instances and state.Config.Methods: the hashes of the generic functions and of the
// methods that are used as values. The compiler wraps those in closures of its own, which functionValues does not list.
func (d *digester) wrappedValues() (instances map[string][]state.Function, methods map[string]string) {
	instances, methods = map[string][]state.Function{}, map[string]string{}
	for id := range gosource.Nodes[*ast.Ident](d.Files...) {
		if d.FuncOf(id) == nil || d.isCalled(id) || d.fileName(id.Pos()) == "" {
			continue
		}

		fn := d.FuncOf(id).Origin()
		switch signature := fn.Signature(); {
		case signature.TypeParams().Len()+signature.RecvTypeParams().Len() > 0:
			name, line := d.fileName(id.Pos()), d.Fset.Position(id.Pos()).Line
			instances[name] = append(instances[name],
				state.Function{FirstLine: line, LastLine: line, Hash: d.hashFunction(fn)})
		case signature.Recv() != nil && !gotypes.IsAbstract(fn):
			methods[runtimeName(fn)] = d.hashFunction(fn)
		}
	}
	return instances, methods
}

// fileName returns the name that package runtime reports for the file at pos. It returns "" for a generated adapter and
// for the output of protoc.
func (s *Source) fileName(pos token.Pos) string {
	p, file := s.PackageAt(pos), s.FileAt(pos)
	if i := slices.Index(p.ListedFiles(), file); i >= 0 && !gosource.IsProtobuf(file) {
		return p.ImportPath + "/" + p.GoFiles[i]
	}
	return ""
}

// hashFunction returns the hashCode of a function of the user's. For a library's function, it returns the full name.
func (d *digester) hashFunction(fn *types.Func) string {
	if decl := d.Declaration(fn); decl != nil {
		return d.hashCode(decl)
	}
	return fn.FullName()
}

// isFunctionValue reports whether n is a function literal or the name of a function, and is not called in place. The f
// of f[T]() counts as a value. That must not change, since saved states hold its hash.
func (s *Source) isFunctionValue(n ast.Node) bool {
	_, isLiteral := n.(*ast.FuncLit)
	if id, _ := n.(*ast.Ident); !isLiteral && s.FuncOf(id) == nil {
		return false
	}
	if qualified, ok := s.Parent(n).(*ast.SelectorExpr); ok {
		n = qualified
	}
	call := gosource.Around[*ast.CallExpr](s.Code, n)
	return call == nil || ast.Unparen(call.Fun) != n
}

// isCalled reports whether id is the f in a call such as f(), x.f() or f[T]().
func (s *Source) isCalled(id *ast.Ident) bool {
	call := gosource.Around[*ast.CallExpr](s.Code, id)
	return call != nil && gosource.NameOf(call.Fun) == id
}
