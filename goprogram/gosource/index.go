package gosource

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// index leads from objects to the user's syntax, and from a node to the nodes around it. Its lists are in the order of
// the source, and callers must not change them. An instance of a generic function, method or field counts as its
// origin.
type index struct {
	// files is the number of Code.Files that have been added.
	files int

	// parents has the node directly around each node but a file.
	parents map[ast.Node]ast.Node
	// definitions has the identifier that declares each object, at any level.
	definitions map[types.Object]*ast.Ident
	// references has the other identifiers that refer to each object.
	references map[types.Object][]*ast.Ident

	// decls has the top-level declarations of all files.
	decls []ast.Decl
	// declared has the objects that those declare.
	declared []types.Object
	// declarations has the FuncDecl, TypeSpec or ValueSpec of each object in declared.
	declarations map[types.Object]ast.Node
	// methods has the methods of concrete types, by name.
	methods map[string][]*types.Func
	// functions has the functions and methods with a body.
	functions []*ast.FuncDecl
	// initializers has the init functions, and the ValueSpecs that give package variables a value.
	initializers []ast.Node
}

// indexed returns the index, after adding the files that it lacks. A caller that needs only types never pays for it.
func (c *Code) indexed() *index {
	if c.index == nil {
		c.index = &index{parents: map[ast.Node]ast.Node{}, definitions: map[types.Object]*ast.Ident{},
			references: map[types.Object][]*ast.Ident{}, declarations: map[types.Object]ast.Node{},
			methods: map[string][]*types.Func{}}
	}
	for ; c.index.files < len(c.Files); c.index.files++ {
		c.index.addFile(c.Info, c.Files[c.index.files])
	}
	return c.index
}

func (x *index) addFile(info *types.Info, file *ast.File) {
	x.decls = append(x.decls, file.Decls...)
	ast.PreorderStack(file, nil, func(n ast.Node, outer []ast.Node) bool {
		if n == file {
			return true
		}
		x.parents[n] = outer[len(outer)-1]

		// The name of an embedded field both refers to a type and defines the field.
		id, _ := n.(*ast.Ident)
		if o := origin(info.Uses[id]); o != nil {
			x.references[o] = append(x.references[o], id)
		}
		if o := info.Defs[id]; o != nil {
			x.definitions[o] = id
			x.addDeclaration(o, outer)
		}
		return true
	})
}

// addDeclaration adds o if it is declared at the top level. outer has the nodes around its name, beginning with the
// file. Scopes cannot decide this, since they lack methods, init functions and blank names.
func (x *index) addDeclaration(o types.Object, outer []ast.Node) {
	const depthOfSpec = 3 // the file, a GenDecl and the spec

	decl := outer[len(outer)-1]
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Body != nil {
			x.functions = append(x.functions, decl)
		}
		if decl.Recv != nil {
			x.methods[o.Name()] = append(x.methods[o.Name()], o.(*types.Func))
		} else if o.Name() == "init" {
			x.initializers = append(x.initializers, decl)
		}
	case *ast.ValueSpec, *ast.TypeSpec:
		if len(outer) != depthOfSpec {
			return
		}
	default:
		return
	}
	x.declared = append(x.declared, o)
	x.declarations[o] = decl

	// One spec may initialize several variables, and is listed with the first.
	spec, _ := decl.(*ast.ValueSpec)
	if gotypes.IsPackageVariable(o) && spec.Values != nil && spec.Names[0] == x.definitions[o] {
		x.initializers = append(x.initializers, spec)
	}
}

// origin returns the generic function or field of which o is an instance, or else o.
func origin(o types.Object) types.Object {
	switch o := o.(type) {
	case *types.Func:
		return o.Origin()
	case *types.Var:
		return o.Origin()
	}
	return o
}

// Decls returns the top-level declarations of all Files.
func (c *Code) Decls() []ast.Decl { return c.indexed().decls }

// Declared returns the user's functions, methods, types, constants and variables at the top level, blank ones too.
func (c *Code) Declared() []types.Object { return c.indexed().declared }

// Declaration returns the FuncDecl, TypeSpec or ValueSpec of an object in Declared, and nil for any other.
func (c *Code) Declaration(o types.Object) ast.Node { return c.indexed().declarations[origin(o)] }

// FuncDecl returns the declaration of fn if that is the user's and has a body, or else nil. fn may be nil.
func (c *Code) FuncDecl(fn *types.Func) *ast.FuncDecl {
	if fn == nil {
		return nil
	}
	if decl, ok := c.Declaration(fn).(*ast.FuncDecl); ok && decl.Body != nil {
		return decl
	}
	return nil
}

// Functions returns the user's functions and methods that have a body.
func (c *Code) Functions() []*ast.FuncDecl { return c.indexed().functions }

// Initializers returns the FuncDecl of each init function, and each ValueSpec that gives package variables a value.
func (c *Code) Initializers() []ast.Node { return c.indexed().initializers }

// MethodsNamed returns the methods with the given name, of all the user's concrete types.
func (c *Code) MethodsNamed(name string) []*types.Func { return c.indexed().methods[name] }

// Implementations returns the user's methods with a body that a call of an interface's method may run. It may miss
// those of a generic type, and those that a type promotes from a field which does not implement the interface itself.
func (c *Code) Implementations(abstract *types.Func) (methods []*types.Func) {
	required := abstract.Signature().Recv().Type().Underlying().(*types.Interface)
	for _, fn := range c.MethodsNamed(abstract.Name()) {
		if c.FuncDecl(fn) != nil && types.Implements(types.NewPointer(gotypes.Receiver(fn)), required) {
			methods = append(methods, fn)
		}
	}
	return methods
}

// Definition returns the identifier that declares o at any level of the user's code, or nil.
func (c *Code) Definition(o types.Object) *ast.Ident { return c.indexed().definitions[origin(o)] }

// References returns the identifiers in the user's code that refer to o, without its Definition.
func (c *Code) References(o types.Object) []*ast.Ident { return c.indexed().references[origin(o)] }

// Parent returns the node directly around n, or nil for a file.
func (c *Code) Parent(n ast.Node) ast.Node { return c.indexed().parents[n] }

// Enclosing returns the nodes around n, from its Parent to its file.
func (c *Code) Enclosing(n ast.Node) (outer []ast.Node) {
	for n = c.Parent(n); n != nil; n = c.Parent(n) {
		outer = append(outer, n)
	}
	return outer
}

// FuncAround returns the declared function that contains n. It returns nil in a function literal or outside functions.
func (c *Code) FuncAround(n ast.Node) *types.Func {
	for _, outer := range c.Enclosing(n) {
		switch outer := outer.(type) {
		case *ast.FuncLit:
			return nil
		case *ast.FuncDecl:
			return c.Info.Defs[outer.Name].(*types.Func)
		}
	}
	return nil
}

// Around returns the nearest node of the type N around n, or nil.
func Around[N ast.Node](c *Code, n ast.Node) N {
	found, _ := ordered.Find(c.Enclosing(n), func(outer ast.Node) bool { _, ok := outer.(N); return ok }).(N)
	return found
}

// FunctionsNamedIn returns the FuncDecl of each function of the user's that n calls by name, or uses as a value.
func (c *Code) FunctionsNamedIn(n ast.Node) (decls []ast.Node) {
	for id := range c.Uses(n) {
		if decl := c.FuncDecl(c.FuncOf(id)); decl != nil {
			decls = ordered.Add(decls, ast.Node(decl))
		}
	}
	return decls
}
