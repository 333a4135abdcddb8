package fsmbuild

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// To test a crash, the judge kills the process at a system call that changes a file. Badger commits through a memory
// mapping, without a system call. So this file inserts a probe before each commit, which makes a system call at which
// the process can be killed.

// These match the full names of the methods that may commit.
var (
	// badgerCommit is for Badger's own methods.
	badgerCommit = regexp.MustCompile(`\.(DB\)\.(Update|Load|Drop\w+|GetSequence)|Txn\)\.Commit\w*|` +
		`WriteBatch\)\.Flush|Sequence\)\.\w+|MergeOperator\)\.Add|KVLoader\)\.Finish)$`)
	// wrapperCommit is for the methods of a library that wraps Badger.
	wrapperCommit = regexp.MustCompile(`\)\.(Update|Upsert|Insert|Delete|Remove|Put|Set|Save|Store|Commit|Flush)\w*$`)
	// interfaceCommit is for the methods of the user's interfaces.
	interfaceCommit = regexp.MustCompile(`\)\.(Update|Commit\w*|Flush)$`)
)

// addCommitProbes adds a probe before each call that may commit to Badger. It must run after findKinds: at one
// position, the probe of a kind is a statement, and must precede the expression that a commit's probe opens.
func (o *overlay) addCommitProbes() {
	if !slices.ContainsFunc(o.Source.UserPackages, func(p *gosource.Checked) bool {
		return slices.ContainsFunc(p.Types.Imports(), reachesBadger)
	}) {
		return
	}

	isUsers := func(pkg *types.Package) bool { return o.Source.CheckedOf(pkg) != nil }
	for _, p := range o.Source.UserPackages {
		for _, file := range p.Files {
			header := o.Position(file.Name.End())
			if _, err := o.Compiler.ReadFile(header.Filename); err != nil || o.Source.IsTest(file.Pos()) {
				continue // an adapter has no file
			}
			for _, i := range commitProbes(o.Source.Code, file, isUsers) {
				o.probes.add(header, "; "+o.importOf("machine/probe"))
				o.probes.add(o.Position(i.At), i.Text)
			}
		}
	}
}

func isBadger(pkg *types.Package) bool { return library.OfMain(pkg.Path()).Store == library.Badger }

// reachesBadger reports whether pkg is Badger or seems to wrap it. Export data may lack some of a package's imports.
func reachesBadger(pkg *types.Package) bool {
	return strings.Contains(pkg.Path(), "badger") || slices.ContainsFunc(pkg.Imports(), isBadger)
}

// mayCommit reports whether a call of f, which may be nil, needs a probe. A needless probe only costs one more trial of
// a kill.
func mayCommit(f *types.Func, isUsers func(*types.Package) bool) bool {
	switch {
	case f == nil || f.Pkg() == nil || f.Signature().Recv() == nil:
		return false
	case isBadger(f.Pkg()):
		return badgerCommit.MatchString(f.FullName())
	case isUsers(f.Pkg()):
		return types.IsInterface(f.Signature().Recv().Type()) && interfaceCommit.MatchString(f.FullName())
	}
	return reachesBadger(f.Pkg()) && wrapperCommit.MatchString(f.FullName())
}

// commitProbes returns the insertions for a file. A call that returns only an error is wrapped, as in Then(Commit(),
// txn.Commit()). A deferred call is followed by a deferred probe, which runs first. Any other call gets its probe
// before its statement.
func commitProbes(code *gosource.Code, file *ast.File, isUsers func(*types.Package) bool) []native.Insertion {
	const commit = "lockstep_probe.Commit()"
	var statements, expressions []native.Insertion
	ast.PreorderStack(file, nil, func(n ast.Node, outer []ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || !mayCommit(code.Callee(call), isUsers) {
			return true
		}

		_, isDeferred := outer[len(outer)-1].(*ast.DeferStmt)
		_, isGo := outer[len(outer)-1].(*ast.GoStmt)
		if isDeferred {
			statements = append(statements, native.Insertion{At: call.End(), Text: "; defer " + commit})
		} else if !isGo && code.Info.TypeOf(call) == types.Universe.Lookup("error").Type() {
			expressions = append(expressions,
				native.Insertion{At: call.Pos(), Text: "lockstep_probe.Then(" + commit + ", "},
				native.Insertion{At: call.End(), Text: ")"})
		} else if s := listedStatement(outer); s != nil {
			statements = append(statements, native.Insertion{At: probePosition(s), Text: commit + "; "})
		}
		return true
	})
	return append(statements, expressions...)
}

// listedStatement returns the innermost of the nested nodes that is an element of a list of statements, or nil. Another
// statement can be inserted before it.
func listedStatement(nested []ast.Node) (found ast.Stmt) {
	var list []ast.Stmt
	for _, n := range nested {
		switch n := n.(type) {
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		case *ast.CommClause:
			list = n.Body
		case ast.Stmt:
			if slices.Contains(list, n) {
				found = n
			}
		}
	}
	return found
}
