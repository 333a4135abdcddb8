package gobuild

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/client"
	"github.com/lockstep-raft/lockstep/goprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
)

const (
	// guestParent begins the import paths of the packages in goprogram.Copied.
	guestParent = "github.com/lockstep-raft/lockstep/goprogram/"
	// clientParent begins the import path of package exactjson.
	clientParent = "github.com/lockstep-raft/lockstep/client/"
	// mainDir is the directory, below the user's package, in which the overlay puts the main package.
	mainDir = "lockstep_main"
	// LanguageVersion begins an added file, so that it can use Go 1.27 even if the user's go.mod names an older
	// version.
	LanguageVersion = "//go:build " + addedLanguage + "\n\n"
	// addedLanguage is the version of Go in which the added files are written.
	addedLanguage = "go1.27"
)

// optionalFiles maps a file of package guest to the standard package that it supports. The file is copied only if the
// program imports that package, since it would enlarge the module of any other program.
var optionalFiles = map[string]string{"guest/state/regexp.go": "regexp", "guest/state/slog_unsafe.go": "log/slog"}

// overlay maps the absolute paths of files to the contents that the compiler sees in their place.
type overlay map[string][]byte

// generator writes the Go files that a build adds to the user's: the main package, which exports the program's methods,
// a copy of package guest, and files in the user's packages that register their declarations with the main package.
type generator struct {
	*gosource.Code
	settings   *settings
	classifier *typeClassifier
	// upgrades is the input of package upgrade, which finds the comparisons of sorted fields.
	upgrades *upgrade.Source
	// fsm is the raft.FSM that is the program, or nil.
	fsm *raftfsm.Machine
	// adapter is the text of the adapter file of fsm.
	adapter []byte

	// files has the files that have been generated so far.
	files overlay
}

func newGenerator(s *source) *generator {
	return &generator{Code: s.Code, settings: s.settings, classifier: &s.classifier, upgrades: s.upgradeSource(),
		fsm: s.fsm, adapter: s.adapter, files: overlay{}}
}

// generate adds the files that every module of p needs. d is the interface of p.
func (g *generator) generate(p *program, d *candid.Description) error {
	dir, parent := filepath.Join(g.Root.Dir, mainDir), g.Root.ImportPath+"/"+mainDir+"/"
	g.files[filepath.Join(dir, "main.go")] = g.mainFile(p, d, parent+"guest")
	g.files[filepath.Join(dir, "burst.go")] = burstFile(p, parent+"guest")

	if p.upgrades.HasInterfaces || len(p.upgrades.Migrations) > 0 {
		g.addTypeLists()
	}
	g.addMigrations(p.upgrades.Migrations)
	g.addFunctionLists(p.upgrades.NamedFunctions)
	if g.fsm != nil {
		g.addFSMFiles(parent + "guest")
	}
	g.addVariableLists(p.upgrades.Variables)
	g.addSorters(p, parent+"guest")
	g.addSentinels(parent + "guest")
	if len(p.upgrades.Libraries)+len(p.upgrades.Imported) > 0 {
		g.files[filepath.Join(dir, "libraries.go")] = g.libraryFile(p, parent+"guest")
	}
	if len(g.classifier.oneofs) > 0 {
		g.files[filepath.Join(dir, "oneofs.go")] = oneofFile(g.classifier.oneofs, parent+"guest")
	}

	// A result of type any is sent as its JSON.
	if slices.ContainsFunc(p.methods, func(m method) bool { return returnsAny(m.fn) }) {
		g.files[filepath.Join(dir, "json.go")] = fmt.Appendf(nil, jsonTemplate, LanguageVersion, parent+"guest")
	}

	// The user's module need not require this one, so it gets a copy of the packages under its own path.
	if err := g.addCopies(client.Source, "exactjson"); err != nil {
		return err
	}
	return g.addCopies(goprogram.Copied, "guest")
}

// addCopies copies the packages in the folder root of from to below the main package, and rewrites their imports of
// each other.
func (g *generator) addCopies(from fs.FS, root string) error {
	dir, parent := filepath.Join(g.Root.Dir, mainDir), g.Root.ImportPath+"/"+mainDir+"/"
	imports := strings.NewReplacer(`"`+guestParent, `"`+parent, `"`+clientParent, `"`+parent)

	sources, err := goprogram.EmbeddedSources(from, root)
	for name, text := range sources {
		switch needed := optionalFiles[name]; {
		case needed != "" && !g.IsStandard(needed):
			// The program does not import the package that this file supports.
		case slices.Contains(runtimeFiles, name) && !g.settings.isSupported():
			g.files[filepath.Join(dir, "guest/unsupported.go")] = g.settings.unsupportedFile()
		default:
			// A file can have only one build constraint, and LanguageVersion must be it.
			text = strings.TrimPrefix(text, "//go:build wasip1\n\n")
			g.files[filepath.Join(dir, name)] = []byte(LanguageVersion + imports.Replace(text))
		}
	}
	return err
}

// mainFile returns the file with the module's exports. It names none of the user's types, which may be unexported.
func (g *generator) mainFile(p *program, d *candid.Description, guestPath string) []byte {
	var methods, exports strings.Builder
	var callers callers
	for i, m := range p.methods {
		fmt.Fprintf(&methods, "\t\t\t{%s, Header: %q},\n", callers.fields(p, m),
			candid.Header(d.Methods[m.name].Results))
		export := "canister_query_"
		if m.kind == update {
			export = "canister_update_"
		}
		fmt.Fprintf(&exports, "\n//go:wasmexport %s%s\nfunc method%d() { guest.%s(%[3]d) }\n",
			export, m.name, i, m.kind)
	}

	return fmt.Appendf(nil, mainTemplate, LanguageVersion, g.Root.ImportPath, guestPath, guestPath+"/state",
		g.guestSettings(p), typedSignature(p), p.constructor.Name(), p.omitsOptions, methods.String(),
		exports.String()+callers.source.String())
}

// guestSettings returns the statements that describe the program to package guest.
func (g *generator) guestSettings(p *program) string {
	var b strings.Builder
	set := func(name string, value any) { b.WriteString(assignment("guest."+name, value)) }
	config := &p.upgrades.Config

	set("Modules", modulePaths(g.Code))
	set("PackageName", g.Root.Name)
	set("Hazards", p.upgrades.Hazards)
	set("StateConfig.Packages", userPackagePaths(g.Code))
	set("StateConfig.Dropped", config.Dropped)
	set("StateConfig.DroppedIn", config.DroppedIn)
	set("StateConfig.Aliases", config.Aliases)
	set("StateConfig.PackageNames", config.PackageNames)
	set("StateConfig.Durations", config.Durations)
	set("StateConfig.Meaning", config.Meaning)
	set("StateConfig.Unsorted", config.Unsorted)
	set("StateConfig.Renamed", config.Renamed)
	set("StateConfig.HookRenames", config.HookRenames)
	set("StateConfig.Version", config.Version)
	set("StateConfig.VersionSource", config.VersionSource)
	set("StateConfig.VersionSharedWith", config.VersionSharedWith)
	set("StateConfig.Build", config.Build)
	set("StateConfig.Initializer", config.Initializer)
	set("StateConfig.Functions", config.Functions)
	set("StateConfig.Instances", config.Instances)
	set("StateConfig.Methods", config.Methods)
	set("StateConfig.Metrics", config.Metrics)
	set("StateConfig.Unread", config.Unread)
	set("StateConfig.FormerHazards", config.FormerHazards)
	set("StateConfig.ArgReaders", config.ArgReaders)
	set("StateConfig.Random", config.Random)
	return splitInit(b.String())
}

// userPackagePaths returns the import paths of the user's packages, dependencies first.
func userPackagePaths(code *gosource.Code) (paths []string) {
	for _, p := range code.UserPackages {
		paths = append(paths, p.ImportPath)
	}
	return paths
}

// typedSignature returns the signature of the generated function typed, such as "[S, P0 any](_ func(P0) S, state any)
// S". That function converts the state from an any to its real type S, which the compiler infers from New: the main
// package cannot name an unexported type.
func typedSignature(p *program) string {
	signature := p.constructor.Signature()
	typeParams, params, results := "S", make([]string, signature.Params().Len()), "S"
	for i := range params {
		params[i] = fmt.Sprint("P", i)
		typeParams += ", " + params[i]
	}
	if signature.Variadic() {
		params[len(params)-1] = "..." + params[len(params)-1]
	}
	if signature.Results().Len() == 2 {
		results = "(S, error)"
	}
	return fmt.Sprintf("[%s any](_ func(%s) %s, state any) S", typeParams, strings.Join(params, ", "), results)
}

// modulePaths returns the paths of the Go modules that provide packages to the build.
func modulePaths(code *gosource.Code) (paths []string) {
	for _, l := range code.All {
		if l.Module != nil && !slices.Contains(paths, l.Module.Path) {
			paths = append(paths, l.Module.Path)
		}
	}
	return paths
}

// jsonTemplate is a separate file, so that only a program that needs encoding/json links it. It would enlarge the
// module of every search.
const jsonTemplate = `%spackage main

import (
	"encoding/json"
	%q
)

func init() { guest.MarshalJSON = json.Marshal }
`

// mainTemplate is the main file. The files that the build adds to the user's packages call addTypes, addMigration,
// addFunction and watch through go:linkname (upgrade.go).
const mainTemplate = `%spackage main

import (
	user %q
	%q
	%q
)

func main() {}

func init() {
%s}

func addTypes(types ...any) { guest.StateConfig.Types = append(guest.StateConfig.Types, types...) }

func addMigration(from int, method any, oldTypes map[string]any) {
	guest.StateConfig.Migrations = append(guest.StateConfig.Migrations,
		state.Migration{From: from, Method: method, OldTypes: oldTypes})
}

func addFunction(name, hash string, function any) {
	guest.StateConfig.NamedFunctions = append(guest.StateConfig.NamedFunctions,
		state.NamedFunction{Name: name, Hash: hash, Value: function})
}

func watch(name, pointer, definition, ignored any) {
	guest.Watch(state.Variable{Name: name.(string), Pointer: pointer,
		Definition: definition.(string), Ignored: ignored.(bool)})
}

func typed%s { return state.(S) }

var construct = user.%s

var program = guest.Program{
	New: construct,
	Options: %t,
	Bind: func(untyped any) []guest.Method {
		state := typed(construct, untyped)
		return []guest.Method{
%s		}
	},
}

//go:wasmexport canister_init
func install() { program.Init() }

//go:wasmexport canister_pre_upgrade
func preUpgrade() { guest.PreUpgrade() }

//go:wasmexport canister_post_upgrade
func postUpgrade() { program.PostUpgrade() }
%s`
