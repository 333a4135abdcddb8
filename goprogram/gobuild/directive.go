package gobuild

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/infer"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// directives has the contents of the //lockstep:WORD comments in the user's packages. docs/reference/directives.md
// describes each.
type directives struct {
	// queries has the methods under //lockstep:query.
	queries map[types.Object]bool
	// ignored has the methods and package variables under //lockstep:ignore. It also has the migrations, and the
	// package variables that //lockstep:local names.
	ignored map[types.Object]bool
	// local has the fields that may differ between replicas.
	local []metadata.Field
	// localTypes has the types whose whole values may differ between replicas. Only a source for the host has any.
	localTypes []*types.TypeName
	// localGetters has the methods that //lockstep:local names. They are not taken for getters of a raft.FSM.
	localGetters []*types.Func
	// forUpgrades has the directives drop, version and migrate.
	forUpgrades *upgrade.Directives
	// dropped has the names after //lockstep:drop, as they are written.
	dropped []string
	// commandDirectives has the //lockstep:command directives of each method.
	commandDirectives map[types.Object][]infer.Directive
	// accepted has the //lockstep:accept directives, which name findings that are not to be reported.
	accepted []accept.Directive
	// lossy has the types after "//lockstep:accept lossy:". A generated client may send them although JSON drops a
	// part.
	lossy []string
	// every has the //lockstep:every directives.
	every []everyDirective
}

// directivePattern also accepts a space after the slashes, and any letter case: ignoring a mistyped directive would
// change the program silently.
var directivePattern = regexp.MustCompile(`^//\s*(?i:lockstep):(\S+)\s*(.*)`)

// spacedPattern matches a comment that would be a directive without the space after its colon. It may be prose, so it
// gets only a warning.
var spacedPattern = regexp.MustCompile(`(?i)^//\s*lockstep:\s+(` + strings.Join(directiveNames, "|") + `)(\s|$)`)

// everyInProse matches a comment such as "// lockstep: every replica ...", which gets no warning: no number follows its
// "every".
var everyInProse = regexp.MustCompile(`(?i)^//\s*lockstep:\s+every(\s+\D|\s*$)`)

// directiveNames lists the cases of readDirective, for messages.
var directiveNames = []string{"query", "every", "command", "ignore", "local", "accept", "drop", "migrate", "version"}

// directiveReader parses the directives in the user's packages, and refuses a wrong place or argument.
type directiveReader struct {
	*gosource.Code
	*diagnostics
	settings *settings
	// upgrades is the input of package upgrade, which reads drop, version and migrate.
	upgrades *upgrade.Source
	// isFSM is set if the program is a raft.FSM.
	isFSM bool
}

func newDirectiveReader(s *source) *directiveReader {
	return &directiveReader{Code: s.Code, diagnostics: &s.diagnostics, settings: s.settings,
		upgrades: s.upgradeSource(), isFSM: s.fsm != nil}
}

// readDirectives returns the directives of all the user's packages.
func (r *directiveReader) readDirectives() directives {
	d := directives{queries: map[types.Object]bool{}, ignored: map[types.Object]bool{},
		forUpgrades:       upgrade.NewDirectives(r.upgrades),
		commandDirectives: map[types.Object][]infer.Directive{}}
	for _, p := range r.UserPackages {
		for _, file := range p.Files {
			refusals, warnings := r.refusals, r.warnings
			objects, fields := documentedObjects(r.Code, file), documentedFields(p.ImportPath, file)
			for _, group := range file.Comments {
				for _, c := range group.List {
					r.readDirective(&d, c, objects[group], fields[group])
				}
			}

			// A file that is borrowed from a newer version may have directives for declarations that this version
			// lacks. Its diagnostics are discarded: the newer version's own build checks it.
			if r.ForHost && r.settings.borrowed.has(r.Fset.File(file.FileStart).Name()) {
				r.refusals, r.warnings = refusals, warnings
			}
		}
	}
	return d
}

// documentedObjects maps the comments of a file's methods, its lockstepFSM, and its package variables and constants to
// those objects.
func documentedObjects(code *gosource.Code, file *ast.File) map[*ast.CommentGroup][]types.Object {
	objects := map[*ast.CommentGroup][]types.Object{}
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && (fn.Recv != nil || fn.Name.Name == raftfsm.Function) {
			objects[fn.Doc] = append(objects[fn.Doc], code.Info.Defs[fn.Name])
		}
	}
	for group, names := range documentedValues(file) {
		for _, name := range names {
			objects[group] = append(objects[group], code.Info.Defs[name])
		}
	}
	return objects
}

// documentedValues maps the comments of a file's package variables and constants to their names.
func documentedValues(file *ast.File) map[*ast.CommentGroup][]*ast.Ident {
	names := map[*ast.CommentGroup][]*ast.Ident{}
	for _, decl := range file.Decls {
		decl, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range decl.Specs {
			if spec, isValue := spec.(*ast.ValueSpec); isValue {
				for _, group := range []*ast.CommentGroup{decl.Doc, spec.Doc, spec.Comment} {
					names[group] = append(names[group], spec.Names...)
				}
			}
		}
	}
	return names
}

// readDirective reads the comment c, which documents the given objects or fields of a struct.
func (r *directiveReader) readDirective(d *directives, c *ast.Comment, objects []types.Object,
	structFields []metadata.Field) {
	if spaced := spacedPattern.FindStringSubmatch(c.Text); spaced != nil && !everyInProse.MatchString(c.Text) {
		r.warn(c.Pos(), "this comment has no effect: for //lockstep:%s, remove the space after the colon",
			strings.ToLower(spaced[1]))
	}
	match := directivePattern.FindStringSubmatch(c.Text)
	if match == nil {
		return
	}

	switch word, fields := strings.ToLower(match[1]), withoutTrailingComment(strings.Fields(match[2])); word {
	case "query":
		if len(objects) != 1 || !isMethod(objects[0]) {
			r.refuse(c.Pos(), "//lockstep:query must stand directly above a method")
			return
		}
		d.queries[objects[0]] = true
	case "every":
		r.readEvery(d, c.Pos(), objects, fields)
	case "command":
		if len(objects) != 1 || !isMethod(objects[0]) {
			r.refuse(c.Pos(), "//lockstep:command must stand directly above a method")
		} else if directive, ok := r.readCommand(objects[0].Pkg(), c.Pos(), fields); ok {
			d.commandDirectives[objects[0]] = append(d.commandDirectives[objects[0]], directive)
		}
	case "ignore":
		if len(objects) == 0 {
			r.refuse(c.Pos(), "//lockstep:ignore must stand directly above a method or a package variable")
		}
		for _, o := range objects {
			d.ignored[o] = true
		}
	case "local":
		if len(structFields) == 0 {
			r.readLocalNames(d, c.Pos(), fields)
		}
		d.local = append(d.local, structFields...)
	case "accept":
		if len(fields) > 1 && fields[0] == "lossy:" {
			d.lossy = append(d.lossy, fields[1:]...)
		} else {
			r.readAccept(d, c.Pos(), match[2])
		}
	case "version":
		d.forUpgrades.ReadVersion(c.Pos(), fields)
	case "migrate":
		if len(objects) != 1 || !isMethod(objects[0]) {
			r.refuse(c.Pos(),
				"//lockstep:migrate must stand directly above a method of the state, or of a struct in it")
			return
		}
		d.ignored[objects[0]] = true // no client may call it
		d.forUpgrades.ReadMigration(c.Pos(), objects[0].(*types.Func), fields)
	case "drop":
		d.forUpgrades.ReadDrop(c.Pos(), fields)
		d.dropped = append(d.dropped, fields...)
	default:
		last := len(directiveNames) - 1
		r.refuse(c.Pos(), "unknown directive //lockstep:%s: want %s or %s", match[1],
			strings.Join(directiveNames[:last], ", "), directiveNames[last])
	}
}

func isMethod(o types.Object) bool {
	_, ok := o.(*types.Func)
	return ok
}

// withoutTrailingComment returns the words of a directive up to a further comment on its line.
func withoutTrailingComment(fields []string) []string {
	if i := slices.IndexFunc(fields, func(word string) bool { return strings.HasPrefix(word, "//") }); i >= 0 {
		return fields[:i]
	}
	return fields
}
