package fsmbuild

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// findBlocks sets b.Sources and b.Program.Blocks, and returns their probes. Dependencies get the first numbers, so
// that an edit does not renumber and recompile the packages below it.
func (b *Built) findBlocks(o *overlay) insertions {
	code, hasWorkers := o.BelowApply()
	if hasWorkers && b.options.reportsCoverage() { // or that would suggest that their effects were compared
		b.Caveats = append(b.Caveats,
			"Apply seems to wait for a goroutine, whose own variables were seen only through replies")
	}

	d := newDivider(o.Source.Code, code, o.Position)
	var sources []gobuild.File

	for _, p := range o.Source.Users {
		for _, file := range p.Files {
			name := o.Position(file.Name.Pos()).Filename
			if !d.files[name] || o.Source.IsTest(file.Pos()) {
				continue
			}
			text, _ := o.Compiler.ReadFile(name) // an adapter has no file, and so no blocks
			if blocks := d.divide(name, text, o.importOf("machine/probe")); blocks != nil {
				f := gobuild.File{Name: path.Join(p.ImportPath, filepath.Base(name)), Text: text, Blocks: blocks}
				f.Path = strings.TrimPrefix(f.Name, p.Module.Path+"/")
				sources = append(sources, f)
			}
		}
	}

	b.Program.Fingerprints = d.fingerprints
	if !b.options.reportsCoverage() && b.options.newer == "" { // only the old version's walks need its code
		return nil
	}
	if len(d.blocks) > probe.MaxBlocks {
		o.Warn(o.Function.Pos(), "coverage is missing, since Apply reaches more than %d blocks of code",
			probe.MaxBlocks)
		return nil
	}
	b.Sources = sources
	b.Program.Blocks = d.blocks
	return d.probes
}

// divider divides functions into blocks, as go tool cover does. It parses each file again, since the analysis may
// have read cgo's translation, which has further statements. So it knows the analyzed nodes by their places.
type divider struct {
	files     map[string]bool
	functions map[place]bool
	// failsIf has the value of a condition that implies an error.
	failsIf map[place]bool
	// values is the result of namedValues.
	values map[place]string

	blocks       []fsmprogram.Block
	fingerprints []string
	probes       insertions

	// These describe the current file and declaration.
	file     *token.File
	spans    []gobuild.Block
	function string
}

type place struct {
	file         string
	line, column int
}

func placeOf(at token.Position) place { return place{at.Filename, at.Line, at.Column} }

func newDivider(code *gosource.Code, functions []ast.Node, position func(token.Pos) token.Position) *divider {
	d := &divider{files: map[string]bool{}, functions: map[place]bool{}, failsIf: map[place]bool{},
		values: namedValues(code, functions, position), probes: insertions{}}
	for _, fn := range functions {
		at := position(fn.Pos())
		d.files[at.Filename] = true
		d.functions[placeOf(at)] = true
	}

	for e := range gosource.Nodes[*ast.BinaryExpr](functions...) {
		for _, value := range []bool{false, true} {
			if impliesError(code.Info, e, value) {
				d.failsIf[placeOf(position(e.OpPos))] = value
			}
		}
	}
	return d
}

// impliesError reports whether a condition has the given value only if an error is not nil.
func impliesError(info *types.Info, condition ast.Expr, value bool) bool {
	e, ok := ast.Unparen(condition).(*ast.BinaryExpr)
	if !ok {
		return false
	}
	if e.Op == token.LAND || e.Op == token.LOR {
		x, y := impliesError(info, e.X, value), impliesError(info, e.Y, value)
		bothHaveValue := value == (e.Op == token.LAND)
		return x && y || bothHaveValue && (x || y)
	}

	x, y := info.Types[e.X], info.Types[e.Y]
	if x.IsNil() {
		x, y = y, x
	}
	isError := x.IsValue() && types.AssignableTo(x.Type, types.Universe.Lookup("error").Type())
	return isError && y.IsNil() && value == (e.Op == token.NEQ)
}

// divide adds the blocks and probes of a file, and returns the blocks in the order of its text.
func (d *divider) divide(name string, text []byte, probeImport string) []gobuild.Block {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil
	}
	d.file = fset.File(file.Pos())
	d.spans = nil

	ast.PreorderStack(file, nil, func(n ast.Node, outer []ast.Node) bool {
		switch n := n.(type) {
		case *ast.ValueSpec:
			if len(outer) == 2 { // at the top level
				d.function = n.Names[0].Name
			}
			return true
		case *ast.FuncDecl:
			d.function = n.Name.Name
			if n.Recv.NumFields() > 0 {
				receiver := gosource.First(n.Recv.List[0].Type, func(*ast.Ident) bool { return true })
				d.function = receiver.Name + "." + d.function
			}
		case *ast.FuncLit:
		default:
			return true
		}

		isBelowApply := d.functions[d.place(n.Pos())]
		if isBelowApply {
			d.walk(n, false)
		}
		return !isBelowApply
	})

	if d.spans != nil {
		d.insert(file.Name.End(), "; "+probeImport)
	}
	slices.SortStableFunc(d.spans, func(a, b gobuild.Block) int { return cmp.Compare(a.Start, b.Start) })
	return d.spans
}

func (d *divider) place(pos token.Pos) place { return placeOf(d.file.PositionFor(pos, false)) }

func (d *divider) valueOf(id *ast.Ident) string { return d.values[d.place(id.Pos())] }

func (d *divider) insert(pos token.Pos, text string) {
	d.probes[d.file.Name()] = append(d.probes[d.file.Name()], insertion{d.file.PositionFor(pos, false), text})
}

// fails is impliesError for a condition of the current file.
func (d *divider) fails(condition ast.Expr, value bool) bool {
	e, ok := ast.Unparen(condition).(*ast.BinaryExpr)
	if !ok {
		return false
	}
	failsIf, ok := d.failsIf[d.place(e.OpPos)]
	return ok && failsIf == value
}

// walk adds the blocks within root. failed is their HandlesError.
func (d *divider) walk(root ast.Node, failed bool) {
	ast.PreorderStack(root, nil, func(n ast.Node, outer []ast.Node) bool {
		var parent ast.Node
		if len(outer) > 0 {
			parent = outer[len(outer)-1]
		}
		failed := failed
		switch parent := parent.(type) {
		case *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt: // their braces hold only clauses
			return true
		case *ast.IfStmt:
			failed = failed || d.fails(parent.Cond, n == parent.Body)
			if next, isElseIf := n.(*ast.IfStmt); isElseIf {
				d.insert(next.Pos(), "{")
				d.addList(next.Pos(), []ast.Stmt{next}, hashSyntax(d.valueOf, parent.Cond), failed)
				d.insert(next.End(), "}")
				return false
			}
		}

		switch n := n.(type) {
		case *ast.BlockStmt:
			d.addList(n.Lbrace+1, n.List, d.guardOf(n, parent), failed)
		case *ast.CaseClause:
			for _, e := range n.List {
				d.walk(e, failed)
			}
			guard := hashSyntax(d.valueOf, n.List...)
			d.addList(n.Colon+1, n.Body, guard, failed || len(n.List) == 1 && d.fails(n.List[0], true))
		case *ast.CommClause:
			if n.Comm != nil { // it may send a function
				d.walk(n.Comm, failed)
			}
			d.addList(n.Colon+1, n.Body, "", failed)
		default:
			return true
		}
		return false
	})
}

// guardOf returns a hash of the code that decides whether body runs. parent may be nil.
func (d *divider) guardOf(body *ast.BlockStmt, parent ast.Node) string {
	switch parent := parent.(type) {
	case nil:
		return ""
	case *ast.IfStmt:
		return fmt.Sprint(hashSyntax(d.valueOf, parent), body == parent.Body)
	}
	return hashSyntax(d.valueOf, parent)
}

// addList adds the blocks of a list of statements that begins at start, and those within them. before is a hash of the
// code that leads to it.
func (d *divider) addList(start token.Pos, list []ast.Stmt, before string, failed bool) {
	// A probe before a last, empty statement would follow the terminating one.
	list = slices.DeleteFunc(list, func(s ast.Stmt) bool { _, isEmpty := s.(*ast.EmptyStmt); return isEmpty })
	if len(list) == 0 {
		d.addBlock(start, start, 0, failed)
		d.fingerprints = append(d.fingerprints, before)
	}

	first := 0
	for i, s := range list {
		if i == first && (i > 0 || isLabeled(s)) {
			start = probePosition(s)
		}
		if end, branches := straightEnd(s); branches || i == len(list)-1 || isLabeled(list[i+1]) {
			d.addBlock(start, end, i+1-first, failed)
			own := hashSyntax(d.valueOf, list[first:i+1]...)
			d.fingerprints = append(d.fingerprints, fmt.Sprint(before, own, i == len(list)-1))
			before = hashSyntax(d.valueOf, s)
			first = i + 1
		}
		d.walk(s, failed)
	}
}

func (d *divider) addBlock(start, end token.Pos, statements int, failed bool) {
	id := len(d.blocks)
	d.insert(start, fmt.Sprintf("lockstep_probe.Block(%d); ", id))
	d.blocks = append(d.blocks, fsmprogram.Block{Statements: statements, HandlesError: failed})
	d.spans = append(d.spans, gobuild.Block{ID: id, Start: d.file.Offset(start), End: d.file.Offset(end),
		Statements: statements, Function: d.function})
}

func isLabeled(s ast.Stmt) bool { _, ok := s.(*ast.LabeledStmt); return ok }

// probePosition returns the place for the probe of s. That follows a label, so that a goto runs it, unless break or
// continue may need the label on its statement.
func probePosition(s ast.Stmt) token.Pos {
	if labeled, ok := s.(*ast.LabeledStmt); ok {
		switch labeled.Stmt.(type) {
		case *ast.ForStmt, *ast.RangeStmt, *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt:
		default:
			return probePosition(labeled.Stmt)
		}
	}
	return s.Pos()
}

// straightEnd returns the end of the part of s before its inner blocks, and whether the next statement begins a block.
func straightEnd(s ast.Stmt) (end token.Pos, branches bool) {
	for n := range ast.Preorder(s) {
		switch n := n.(type) {
		case *ast.BlockStmt:
			return n.Lbrace, true
		case *ast.BranchStmt, *ast.ReturnStmt:
			branches = true
		case *ast.Ident:
			branches = branches || n.Name == "panic"
		}
	}
	return s.End(), branches
}
