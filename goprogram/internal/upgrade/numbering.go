package upgrade

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// numbering collects the constants whose numbers a state may hold.
type numbering struct {
	*Source
	enums map[string]*state.Enum
	// reached has the types that the state may hold, and libraries the integer types of libraries among them, by path.
	reached   map[types.Type]bool
	libraries map[string][]*types.Named

	// integers has all integer constants that were read, in the order of the source.
	integers []integerConstant
	// amounts has the types with which the program calculates.
	amounts map[types.Type]bool
}

// integerConstant is a constant with its saved form, and the declaration that it shares with its siblings.
type integerConstant struct {
	*types.Const
	saved state.Constant
	group *ast.GenDecl
}

// numberedTypes returns the user's integer constants, and those of the libraries' types that the state may hold. The
// standard library keeps its numbers.
func (a *Analysis) numberedTypes() (all []state.Enum) {
	n := &numbering{Source: a.Source, enums: map[string]*state.Enum{}, reached: map[types.Type]bool{},
		libraries: map[string][]*types.Named{}, amounts: a.amountTypes()}
	roots := []types.Type{types.Unalias(a.State)}
	if a.found.HasInterfaces {
		for _, o := range a.Info.Uses {
			switch o.(type) {
			case *types.TypeName, *types.Const:
				roots = append(roots, types.Unalias(o.Type()))
			}
		}
	}
	for _, t := range ordered.Closure(dataParts, roots...) {
		n.reached[t] = true
		if named, ok := t.(*types.Named); ok && gotypes.IsEnum(named) && !n.Owns(named.Obj().Pkg()) {
			path := named.Obj().Pkg().Path()
			n.libraries[path] = append(n.libraries[path], named)
		}
	}

	for _, l := range a.All {
		if !l.Standard && n.libraries[l.ImportPath] != nil {
			n.addLibrary(l)
		}
	}
	for _, user := range a.Users {
		for _, file := range user.ListedFiles() {
			n.addFile(user.Types, file)
		}
	}
	n.markSettings()
	for _, c := range n.integers {
		n.add(c)
	}
	n.addPlainFields()
	n.findEscapes()

	for _, name := range slices.Sorted(maps.Keys(n.enums)) {
		all = append(all, *n.enums[name])
	}
	return all
}

// dataParts is like gotypes.Parts, without the first field of a protobuf message, which leads to its descriptors.
func dataParts(t types.Type) []types.Type {
	if gotypes.IsMessage(t) {
		return gotypes.Parts(t)[1:]
	}
	return gotypes.Parts(t)
}

// addLibrary adds a library's exported constants. Only its source shows which of them iota counts. The package has
// compiled, so an error here is unlikely, and costs only the check of its constants.
func (n *numbering) addLibrary(l *gosource.Listed) {
	pkg, err := n.Importer.Import(l.ImportPath)
	if err != nil {
		return
	}

	declaring := map[string]bool{}
	for _, t := range n.libraries[l.ImportPath] {
		for _, c := range n.ConstantsOf(t) {
			declaring[filepath.Base(n.Fset.Position(c.Pos()).Filename)] = true
		}
	}
	for _, name := range l.GoFiles {
		if !declaring[name] {
			continue
		}
		text, err := n.ReadFile(filepath.Join(l.Dir, name))
		if err != nil {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil {
			n.addFile(pkg, file)
		}
	}
}

func (n *numbering) addFile(pkg *types.Package, file *ast.File) {
	isSchema := gosource.IsProtobuf(file)
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}

		var values []ast.Expr // a line without values repeats the previous ones
		for line, spec := range group.Specs {
			spec := spec.(*ast.ValueSpec)
			if spec.Values != nil {
				values = spec.Values
			}
			endsList := line+1 == len(group.Specs) || group.Specs[line+1].(*ast.ValueSpec).Values != nil

			for i, id := range spec.Names {
				c, ok := pkg.Scope().Lookup(id.Name).(*types.Const)
				if !ok || !gotypes.IsBasicWith(c.Type(), types.IsInteger) {
					continue
				}
				kind, isFlag := classifyConstant(values[i])
				switch {
				case kind == state.Literal && isSchema:
					kind = state.Listed
				case kind == state.Listed && endsList && isSentinel(c):
					kind = state.Sentinel
				case kind == state.Derived && n.Owns(pkg) && !n.isAliasOrMask(values[i], c.Type()):
					kind = state.Literal
				}
				n.integers = append(n.integers, integerConstant{Const: c, saved: savedConstant(c, kind, isFlag), group: group})
			}
		}
	}
}

func isSentinel(c *types.Const) bool {
	t, isNamed := c.Type().(*types.Named)
	return hints.IsSentinelName(c.Name()) || (isNamed && c.Name() == t.Obj().Name()+"Count")
}

// classifyConstant returns the kind of a constant with the expression e, and whether e shifts a bit into its place.
func classifyConstant(e ast.Expr) (_ state.ConstantKind, isFlag bool) {
	var counts, derives, scales, shifts bool
	var inspect func(ast.Node) bool
	inspect = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr: // the name of a conversion is no constant
			for _, arg := range n.Args {
				ast.Inspect(arg, inspect)
			}
			return false
		case *ast.Ident:
			counts = counts || n.Name == "iota"
			derives = true
		case *ast.BinaryExpr:
			scales = scales || n.Op == token.MUL
			if n.Op == token.SHL {
				shifts = shifts || isOne(n.X)
				scales = scales || !isOne(n.X)
			}
		}
		return true
	}
	ast.Inspect(e, inspect)

	switch {
	case counts && scales:
		return state.Scaled, false
	case counts:
		return state.Listed, shifts
	case derives:
		return state.Derived, false
	}
	return state.Literal, shifts && !scales
}

// isOne reports whether e is 1, or a conversion of it.
func isOne(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.CallExpr:
		return len(e.Args) == 1 && isOne(e.Args[0])
	case *ast.BasicLit:
		return e.Value == "1" || e.Value == "0x1" || e.Value == "0x01"
	}
	return false
}

// isAliasOrMask reports whether e only names constants of the type t, or combines their bits. Otherwise it gives a
// number a name of its own, as base+1 does.
func (n *numbering) isAliasOrMask(e ast.Expr, t types.Type) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.BinaryExpr:
		return isBitwise(e.Op)
	case *ast.UnaryExpr:
		return e.Op == token.XOR
	}
	other, isConstant := n.Info.Uses[gosource.NameOf(e)].(*types.Const)
	return isConstant && types.Identical(other.Type(), t)
}

func savedConstant(c *types.Const, kind state.ConstantKind, isFlag bool) state.Constant {
	value, exact := constant.Int64Val(c.Val())
	if !exact {
		unsigned, _ := constant.Uint64Val(c.Val())
		value = int64(unsigned)
	}
	return state.Constant{Name: c.Name(), Value: value, Kind: kind, Flag: isFlag && value&(value-1) == 0}
}

// add lists a constant under its type.
func (n *numbering) add(c integerConstant) {
	typeName := n.savedName(c.Pkg(), "")
	t, isNamed := types.Unalias(c.Type()).(*types.Named)
	switch isUsers := n.Owns(c.Pkg()); {
	case isNamed && gotypes.IsEnum(t) && (isUsers || n.reached[t]):
		typeName = n.savedName(t.Obj().Pkg(), t.Obj().Name())
		if c.Pkg() != t.Obj().Pkg() {
			c.saved.Name = c.Pkg().Name() + "." + c.saved.Name
		}
	case isNamed || !isUsers || c.saved.Kind != state.Listed:
		return
	}

	if n.enums[typeName] == nil {
		n.enums[typeName] = &state.Enum{Type: typeName, Escapes: !isNamed}
	}
	n.enums[typeName].Constants = append(n.enums[typeName].Constants, c.saved)
}

// findEscapes marks the types whose values are indexes or positions of bits, or are converted to other integers. In the
// type's own methods, such as String, only bits count.
func (n *numbering) findEscapes() {
	for _, decl := range n.Decls() {
		var receiver types.Type
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
			receiver = n.Info.TypeOf(fn.Recv.List[0].Type)
		}

		for node := range ast.Preorder(decl) {
			t, ok := types.Unalias(n.escapingType(node)).(*types.Named)
			_, isShift := node.(*ast.BinaryExpr)
			if !ok || !gotypes.IsEnum(t) || t == receiver && !isShift {
				continue
			}
			if enum := n.enums[n.savedName(t.Obj().Pkg(), t.Obj().Name())]; enum != nil {
				enum.Escapes = true
			}
		}
	}
}

// escapingType returns the type of the value that node uses as a plain number, or nil.
func (n *numbering) escapingType(node ast.Node) types.Type {
	switch e := node.(type) {
	case *ast.IndexExpr:
		if n.selectedField(e.X) == nil && !n.isLocalVariable(e.X) { // a package variable is a table, as of names
			return nil
		}
		if !gotypes.Is[*types.Map](n.Info.TypeOf(e.X)) {
			return n.Info.TypeOf(e.Index)
		}
	case *ast.BinaryExpr:
		if e.Op == token.SHL || e.Op == token.SHR {
			return n.Info.TypeOf(e.Y)
		}
	case *ast.CallExpr:
		to := n.Info.Types[e.Fun]
		if to.IsType() && gotypes.IsBasicWith(to.Type, types.IsInteger) && n.Info.TypeOf(e.Args[0]) != to.Type {
			return n.Info.TypeOf(e.Args[0])
		}
	}
	return nil
}

// isLocalVariable reports whether e is a variable or parameter of a function, or the value that one points to.
func (n *numbering) isLocalVariable(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.StarExpr:
		return n.isLocalVariable(e.X)
	case *ast.Ident:
		v, ok := n.Info.Uses[e].(*types.Var)
		return ok && v.Kind() != types.PackageVar
	}
	return false
}
