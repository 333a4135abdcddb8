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

// enumCollector collects the integer constants whose numbers a state may hold. A state saves only the numbers, so
// inserting a constant into an iota list changes the meaning of stored values. An upgrade notices that by comparing the
// constants of both versions.
type enumCollector struct {
	*Source
	// enums has the results, by state.Enum.Type.
	enums map[string]*state.Enum
	// reached has the types that the state may hold.
	reached map[types.Type]bool
	// libraryTypes has the enum types of libraries among the reached types, by the path of their package.
	libraryTypes map[string][]*types.Named

	// integers has all integer constants that were read, in the order of the source.
	integers []integerConstant
	// arithmeticTypes has the named types with which the program calculates.
	arithmeticTypes map[types.Type]bool
}

// integerConstant is a package-level integer constant.
type integerConstant struct {
	*types.Const
	// saved is the form in which a saved state describes the constant.
	saved state.Constant
	// group is the const declaration that contains it.
	group *ast.GenDecl
}

// findEnums returns the user's integer constants, and the constants of the libraries' types that the state may hold. It
// omits the standard library, whose numbers do not change.
func (a *Analysis) findEnums() (all []state.Enum) {
	n := &enumCollector{Source: a.Source, enums: map[string]*state.Enum{}, reached: map[types.Type]bool{},
		libraryTypes: map[string][]*types.Named{}, arithmeticTypes: a.findArithmeticTypes()}

	// Find the types that the state may hold. An interface may hold any type that the user's code mentions.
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
			n.libraryTypes[path] = append(n.libraryTypes[path], named)
		}
	}

	for _, l := range a.All {
		if !l.Standard && n.libraryTypes[l.ImportPath] != nil {
			n.addLibrary(l)
		}
	}
	for _, user := range a.UserPackages {
		for _, file := range user.ListedFiles() {
			n.addFile(user.Types, file)
		}
	}

	// add and addPlainFields copy the constants, so their kinds must be final by then.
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

// addLibrary adds a library's exported constants. It parses the files that declare them, since only the source shows
// which of them iota counts. The package has compiled, so an error here is unlikely, and costs only the check of its
// constants.
func (n *enumCollector) addLibrary(l *gosource.Listed) {
	pkg, err := n.Importer.Import(l.ImportPath)
	if err != nil {
		return
	}

	declaring := map[string]bool{}
	for _, t := range n.libraryTypes[l.ImportPath] {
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

// addFile adds a file's package-level integer constants to n.integers.
func (n *enumCollector) addFile(pkg *types.Package, file *ast.File) {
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

				// The expression alone does not show a protobuf enum, the end of a list, or a new number such as
				// base+1.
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

// isSentinel reports whether a constant is named like the count at the end of a list, such as numStates or StateCount.
func isSentinel(c *types.Const) bool {
	t, isNamed := c.Type().(*types.Named)
	return hints.IsSentinelName(c.Name()) || (isNamed && c.Name() == t.Obj().Name()+"Count")
}

// classifyConstant returns the kind of a constant with the expression e, and whether e shifts a single bit into its
// place, as 1<<iota does.
func classifyConstant(e ast.Expr) (_ state.ConstantKind, isFlag bool) {
	var usesIota, usesName, scales, shifts bool
	var inspect func(ast.Node) bool
	inspect = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr: // the name of a conversion is no constant
			for _, arg := range n.Args {
				ast.Inspect(arg, inspect)
			}
			return false
		case *ast.Ident:
			usesIota = usesIota || n.Name == "iota"
			usesName = true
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
	case usesIota && scales:
		return state.Scaled, false
	case usesIota:
		return state.Listed, shifts
	case usesName:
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

// isAliasOrMask reports whether e only names another constant of the type t, or combines bits. Any other expression,
// such as base+1, makes a new number.
func (n *enumCollector) isAliasOrMask(e ast.Expr, t types.Type) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.BinaryExpr:
		return isBitwise(e.Op)
	case *ast.UnaryExpr:
		return e.Op == token.XOR
	}
	other, isConstant := n.Info.Uses[gosource.NameOf(e)].(*types.Const)
	return isConstant && types.Identical(other.Type(), t)
}

// savedConstant returns the saved form of c. A value above math.MaxInt64 wraps around.
func savedConstant(c *types.Const, kind state.ConstantKind, isFlag bool) state.Constant {
	value, exact := constant.Int64Val(c.Val())
	if !exact {
		unsigned, _ := constant.Uint64Val(c.Val())
		value = int64(unsigned)
	}
	return state.Constant{Name: c.Name(), Value: value, Kind: kind, Flag: isFlag && value&(value-1) == 0}
}

// add lists a constant under its enum type. A constant without a named type is listed under its package, and only if it
// is the user's and iota counts it.
func (n *enumCollector) add(c integerConstant) {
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

// findEscapes marks the enums whose numbers the program may keep without their type: as indexes, as positions of bits,
// or converted to other integers. An upgrade cannot find such numbers by their type. In the type's own methods, such as
// String, only shifts count.
func (n *enumCollector) findEscapes() {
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
func (n *enumCollector) escapingType(node ast.Node) types.Type {
	switch e := node.(type) {
	case *ast.IndexExpr:
		// An indexed package variable is a fixed table, such as one of names, and no part of the state.
		if n.selectedField(e.X) == nil && !n.isLocalVariable(e.X) {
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
func (n *enumCollector) isLocalVariable(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.StarExpr:
		return n.isLocalVariable(e.X)
	case *ast.Ident:
		v, ok := n.Info.Uses[e].(*types.Var)
		return ok && v.Kind() != types.PackageVar
	}
	return false
}
