package gobuild

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// unsupportedFuncs lists the functions of the standard library that do not work in a replica as they do in `go test`. A
// pattern matches types.Func.FullName. why has the cause, and after a colon the remedy.
var unsupportedFuncs = []struct {
	pattern *regexp.Regexp
	why     string
}{
	{regexp.MustCompile(
		`^(os\.(Open|Create|Read(File|Dir|link)|WriteFile|Mkdir|Remove|Rename|L?[Ss]tat|Truncate|DirFS|Ch)|` +
			`io/ioutil\.(Read(File|Dir)|WriteFile|Temp)|path/filepath\.(Walk|Glob))`),
		"a replica has no files: keep the data in the state, or embed it"},
	{regexp.MustCompile(`^(net\.(Dial|Listen|Lookup)|\(\*net\.Dialer\)|crypto/tls\.(Dial|Listen)|database/sql\.Open|` +
		`(net/http|\(\*net/http\.(Client|Server)\))\.(Get|Head|Post|Do|Listen|Serve$))`),
		"a replica has no network: let a client do this, and pass the result as an argument"},
	{regexp.MustCompile(`^(os/exec\.Command|os\.StartProcess)`), "a replica cannot start processes"},
	{regexp.MustCompile(`^(os\.Exit|(log|\(\*log\.Logger\))\.Fatal(f|ln)?|runtime\.Goexit)$`),
		"the message traps and is undone, and the program goes on: return an error or panic"},
	{regexp.MustCompile(`^os\.(Getenv|LookupEnv|Environ|Hostname)$`),
		"a replica has no environment: give New a parameter"},
	{regexp.MustCompile(`^time\.(Tick|NewTicker|AfterFunc)$`),
		"nothing runs between messages, and a pending AfterFunc fails an upgrade: " +
			"store a deadline, and compare it with time.Now"},
	{regexp.MustCompile(`^time\.(Sleep|After|NewTimer)$`),
		"a replica does not wait, but sets the program's clock ahead: store a deadline, and compare it with time.Now"},
}

// linter warns of code that behaves differently in a replica than in `go test`.
type linter struct {
	*gosource.Code
	*diagnostics
	effects *effects.Program
	// isFSM is set if the program is a raft.FSM.
	isFSM bool
}

func newLinter(s *source) *linter {
	return &linter{Code: s.Code, diagnostics: &s.diagnostics, effects: s.effects, isFSM: s.fsm != nil}
}

// lint checks the given files or declarations of p, except generated code, which the user cannot correct.
func (l *linter) lint(p *program, nodes []ast.Node) {
	for _, code := range nodes {
		if l.IsGenerated(code.Pos()) {
			continue
		}
		for n := range ast.Preorder(code) {
			switch n := n.(type) {
			case *ast.Ident:
				l.lintUse(p, n)
			case *ast.FuncDecl:
				if fn := l.Info.Defs[n.Name]; p.isReadOnly(fn) && n.Body != nil {
					l.lintQuery(n, fn.(*types.Func))
				}
			}
		}
	}
}

// lintedCode returns all the user's files or, for a raft.FSM, the declarations that it reaches.
func (s *source) lintedCode(p *program) (code []ast.Node) {
	if s.fsm != nil {
		return s.reachOfFSM(p)
	}
	for _, file := range s.Files {
		code = append(code, file)
	}
	return code
}

// isUnsupportedFunc reports whether fn works differently in a replica.
func isUnsupportedFunc(fn *types.Func) bool {
	for _, u := range unsupportedFuncs {
		if u.pattern.MatchString(fn.FullName()) {
			return true
		}
	}
	return false
}

// lintUse warns if id names one of the unsupportedFuncs, or time.LoadLocation in a program without time zones.
func (l *linter) lintUse(p *program, id *ast.Ident) {
	fn := l.FuncOf(id)
	if fn == nil || l.Owns(fn.Pkg()) {
		return
	}

	// A raft.FSM gets only the cause, since the remedies would make the replicas behind its own Raft diverge. It gets
	// no warning about timers, which twins judge.
	name := fn.FullName()
	for _, u := range unsupportedFuncs {
		switch cause, _, _ := strings.Cut(u.why, ":"); {
		case !u.pattern.MatchString(name):
		case slices.Contains(timerStarters, name) && p.accepts(timerFinding(l.Code, id)):
		case !l.isFSM:
			l.warn(id.Pos(), "%s: %s", name, u.why)
		case fn.Pkg().Path() != "time":
			l.warn(id.Pos(), "%s: in a test, %s", name, cause)
		}
	}

	if name == "time.LoadLocation" && !l.IsStandard("time/tzdata") {
		l.warn(id.Pos(), `%s: a replica has no time zones: import _ "time/tzdata"`, name)
	}
}

// isReadOnly reports whether fn is a query or property, whose changes are discarded.
func (p *program) isReadOnly(fn types.Object) bool {
	return slices.ContainsFunc(p.methods, func(m method) bool { return m.fn.Origin() == fn && m.kind != update })
}

// lintQuery warns where a query itself writes data of its receiver. It ignores writes in called functions: a helper
// that a query calls usually fills a cache, whose loss is harmless.
func (l *linter) lintQuery(decl *ast.FuncDecl, fn *types.Func) {
	for _, site := range l.effects.Whole().Sites(effects.Changes, decl) {
		if site.Answer == effects.Yes && site.IsThroughReceiver() && !site.InCall {
			l.warn(site.Pos, "%s changes the state, but a replica discards the changes of queries and properties",
				fn.Name())
		}
	}
}
