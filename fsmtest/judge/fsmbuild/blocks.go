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

// This file instruments the code that Apply can reach for coverage. It divides each function into basic blocks, and
// inserts a probe such as "lockstep_probe.Block(7); " at the start of each, without adding a line.

// findBlocks sets b.Sources, and the Blocks and Fingerprints of b.Program, and returns the probes of the blocks.
// Dependencies get the first numbers, so that an edit does not renumber and recompile the packages below it.
func (b *Built) findBlocks(o *overlay) insertions {
	code, hasWorkers := o.ReachableFromApply()
	if hasWorkers && b.options.reportsCoverage() {
		// The coverage includes the goroutine's code, which would suggest that its variables were compared.
		b.Caveats = append(b.Caveats,
			"Apply seems to wait for a goroutine, whose own variables were seen only through replies")
	}

	d := newDivider(o.Source.Code, code, o.Position)
	var sources []gobuild.File

	for _, p := range o.Source.UserPackages {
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

	// The new version of an upgrade needs only its fingerprints. Only the old version's walks need probes.
	if !b.options.reportsCoverage() && b.options.newer == "" {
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

// divider divides functions into blocks, as go tool cover does. It parses each file again, since the analysis may have
// read cgo's translation, which has further statements. So it identifies the analyzed nodes by their line and column.
type divider struct {
	// files has the names of the files with code below Apply.
	files map[string]bool
	// functions has the positions of the functions below Apply.
	functions map[sourcePos]bool
	// errorValues has, by the position of a condition's operator, the value of the condition that implies an error. For
	// example, it is true for "err != nil".
	errorValues map[sourcePos]bool
	// values is the result of namedValues.
	values map[sourcePos]string

	// blocks has the blocks of all files so far. A block's index is its number.
	blocks []fsmprogram.Block
	// fingerprints has a hash for each of the blocks.
	fingerprints []string
	probes       insertions

	// file is the file that is being divided.
	file *token.File
	// spans has the blocks of that file, with their offsets.
	spans []gobuild.Block
	// function is the name of the declaration that is being divided, such as "Store.Apply".
	function string
}

// sourcePos is a position that is the same in the analyzed syntax and in a file that is parsed again.
type sourcePos struct {
	file         string
	line, column int
}

func sourcePosOf(at token.Position) sourcePos { return sourcePos{at.Filename, at.Line, at.Column} }

func newDivider(code *gosource.Code, functions []ast.Node, position func(token.Pos) token.Position) *divider {
	d := &divider{files: map[string]bool{}, functions: map[sourcePos]bool{}, errorValues: map[sourcePos]bool{},
		values: namedValues(code, functions, position), probes: insertions{}}
	for _, fn := range functions {
		at := position(fn.Pos())
		d.files[at.Filename] = true
		d.functions[sourcePosOf(at)] = true
	}

	for e := range gosource.Nodes[*ast.BinaryExpr](functions...) {
		for _, value := range []bool{false, true} {
			if impliesError(code.Info, e, value) {
				d.errorValues[sourcePosOf(position(e.OpPos))] = value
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

	// Find the outermost functions below Apply, and track the name of the declaration around each.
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

		isBelowApply := d.functions[d.sourcePos(n.Pos())]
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

func (d *divider) sourcePos(pos token.Pos) sourcePos {
	return sourcePosOf(d.file.PositionFor(pos, false))
}

func (d *divider) valueOf(id *ast.Ident) string { return d.values[d.sourcePos(id.Pos())] }

func (d *divider) insert(pos token.Pos, text string) {
	d.probes[d.file.Name()] = append(d.probes[d.file.Name()], insertion{d.file.PositionFor(pos, false), text})
}

// meansError is impliesError for a condition in the current file, which has no type information.
func (d *divider) meansError(condition ast.Expr, value bool) bool {
	e, ok := ast.Unparen(condition).(*ast.BinaryExpr)
	if !ok {
		return false
	}
	errorValue, ok := d.errorValues[d.sourcePos(e.OpPos)]
	return ok && errorValue == value
}

// walk adds the blocks within root. handlesError is set if root runs only after an error.
func (d *divider) walk(root ast.Node, handlesError bool) {
	ast.PreorderStack(root, nil, func(n ast.Node, outer []ast.Node) bool {
		var parent ast.Node
		if len(outer) > 0 {
			parent = outer[len(outer)-1]
		}
		handlesError := handlesError
		switch parent := parent.(type) {
		case *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt: // their braces hold only clauses
			return true
		case *ast.IfStmt:
			handlesError = handlesError || d.meansError(parent.Cond, n == parent.Body)
			if next, isElseIf := n.(*ast.IfStmt); isElseIf {
				// A probe cannot stand between else and if, so "else if" becomes "else { if".
				d.insert(next.Pos(), "{")
				d.addList(next.Pos(), []ast.Stmt{next}, hashSyntax(d.valueOf, parent.Cond), handlesError)
				d.insert(next.End(), "}")
				return false
			}
		}

		switch n := n.(type) {
		case *ast.BlockStmt:
			d.addList(n.Lbrace+1, n.List, d.guardOf(n, parent), handlesError)
		case *ast.CaseClause:
			for _, e := range n.List {
				d.walk(e, handlesError)
			}
			guard := hashSyntax(d.valueOf, n.List...)
			d.addList(n.Colon+1, n.Body, guard, handlesError || (len(n.List) == 1 && d.meansError(n.List[0], true)))
		case *ast.CommClause:
			if n.Comm != nil { // it may send a function literal
				d.walk(n.Comm, handlesError)
			}
			d.addList(n.Colon+1, n.Body, "", handlesError)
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

// addList adds the blocks of a list of statements that begins at start, and the blocks nested in them. before is a hash
// of the code that leads to the list, for the fingerprints.
func (d *divider) addList(start token.Pos, list []ast.Stmt, before string, handlesError bool) {
	// A probe before a trailing empty statement would follow the function's terminating statement.
	list = slices.DeleteFunc(list, func(s ast.Stmt) bool { _, isEmpty := s.(*ast.EmptyStmt); return isEmpty })
	if len(list) == 0 {
		d.addBlock(start, start, 0, handlesError)
		d.fingerprints = append(d.fingerprints, before)
	}

	// first is the index of the current block's first statement. A block ends at a branch, or before a label.
	first := 0
	for i, s := range list {
		if i == first && (i > 0 || isLabeled(s)) {
			start = probePosition(s)
		}
		if end, branches := straightEnd(s); branches || i == len(list)-1 || isLabeled(list[i+1]) {
			d.addBlock(start, end, i+1-first, handlesError)
			own := hashSyntax(d.valueOf, list[first:i+1]...)
			d.fingerprints = append(d.fingerprints, fmt.Sprint(before, own, i == len(list)-1))
			before = hashSyntax(d.valueOf, s)
			first = i + 1
		}
		d.walk(s, handlesError)
	}
}

// addBlock adds a block with its probe. The caller appends its fingerprint.
func (d *divider) addBlock(start, end token.Pos, statements int, handlesError bool) {
	id := len(d.blocks)
	d.insert(start, fmt.Sprintf("lockstep_probe.Block(%d); ", id))
	d.blocks = append(d.blocks, fsmprogram.Block{Statements: statements, HandlesError: handlesError})
	d.spans = append(d.spans, gobuild.Block{ID: id, Start: d.file.Offset(start), End: d.file.Offset(end),
		Statements: statements, Function: d.function})
}

func isLabeled(s ast.Stmt) bool { _, ok := s.(*ast.LabeledStmt); return ok }

// probePosition returns the position of the probe for s. The probe follows a label, so that a goto runs it, unless a
// break or continue may need the label directly on its statement.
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
