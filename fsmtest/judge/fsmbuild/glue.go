package fsmbuild

import (
	"fmt"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// The glue is the generated code that connects the user's machine to Lockstep's package machine: a test that serves the
// judge's requests. That test is in the external test package, since package machine imports the user's raft, which may
// import the tested package. It reaches unexported names, such as lockstepFSM, through the variables of the generated
// package hook, which init functions in the user's packages set.

const (
	// hookFolder is the directory of package hook, below the added packages' root.
	hookFolder = "hook"
	// hookFile is the source of package hook. Its variables hold New and Also of machine.Setup.
	hookFile = "package hook\n\nvar New, Also any\n"
	// typeVariable is the environment variable that makes the test print "LOCKSTEP_MACHINE_TYPE=TYPE" and exit.
	typeVariable = "LOCKSTEP_MACHINE_TYPE"
)

// testTemplate is the file with the test that serves the machine. addGlue has its arguments.
const testTemplate = `package %[1]s_test

import (
	lockstep_fmt "fmt"
	lockstep_os "os"
	lockstep_testing "testing"

	lockstep_hook %[2]q
	lockstep_image %[3]q
	lockstep_machine %[4]q
	lockstep_sources %[5]q
)

func %[6]s(t *lockstep_testing.T) {
	setup := lockstep_machine.Setup{%[8]s}
	setup.New = lockstep_hook.New.(func(*lockstep_testing.T) interface{})
	setup.Also, _ = lockstep_hook.Also.(func(interface{}) interface{})

	if lockstep_os.Getenv(%[7]q) != "" {
		lockstep_fmt.Printf("\n%[7]s=%%T\n", setup.New(t))
		lockstep_os.Exit(0) // a cleanup may block, or print so much that the line is lost
	}
	lockstep_machine.Serve(t, setup)
}
`

// addGlue adds package machine, and the test that calls it.
func (o *overlay) addGlue() error {
	machine, err := o.addCopies()
	if err != nil {
		return err
	}

	if o.Adapter != nil {
		o.replaceTests()
	}
	o.addInit(o.Function.Pkg(), o.newHook())
	if m := o.Result; m != nil && m.Base != nil && m.Base.TypeArgs() == nil {
		o.addInit(m.Type.Obj().Pkg(), fmt.Sprintf(alsoTemplate, m.Name(), m.Base.Obj().Name()))
	}

	// The judge selects its test by name, so a test of the user's with the same name is renamed.
	for _, p := range o.Source.UserPackages {
		if own := p.Types.Scope().Lookup(protocol.Test); own != nil && o.Source.IsTest(own.Pos()) {
			for _, id := range append(slices.Clone(o.Source.References(own)), o.Source.Definition(own)) {
				o.renames.add(o.Position(id.End()), "_")
			}
		}
	}

	o.addFile(o.Package.Dir, fmt.Sprintf(testTemplate, o.Package.Name, o.importPath(hookFolder), o.importPath("image"),
		machine, o.importPath("machine/sources"), protocol.Test, typeVariable, o.setupFields()))

	// Package sources controls the clock and random numbers while test files are initialized, so it must be initialized
	// before them.
	importer := fmt.Sprintf("package %s\n\nimport _ %q\n", o.Package.Name, o.importPath("machine/sources"))
	o.addFile(o.Package.Dir, importer)
	o.addModerncHook()
	return nil
}

// replaceTests hides the user's test files, which may need a database or fail to compile, and adds the adapter.
func (o *overlay) replaceTests() {
	for _, path := range gobuild.TestFiles(o.Package.Dir) {
		o.files[path] = nil
	}
	o.files[filepath.Join(o.Package.Dir, "lockstep_adapter_test.go")] = o.Adapter
}

// addCopies adds the copies of Lockstep's packages to the user's module, and returns the import path of package
// machine.
func (o *overlay) addCopies() (machine string, _ error) {
	module := o.Package.Module
	copies, err := machineFiles(module.Path, o.Raft)
	if err != nil {
		return "", err
	}
	copies[path.Join(native.MachineFolder, hookFolder, "hook.go")] = []byte(gobuild.LanguageVersion + hookFile)

	// The user's own copy of raft may be an internal package, which the module's root cannot import. Package machine
	// then goes below the tested package.
	folder := path.Join(native.MachineFolder, "machine")
	machineDir, machineParent := module.Dir, module.Path
	if strings.Contains(o.Raft, "/internal/") {
		machineDir, machineParent = o.Package.Dir, o.Package.ImportPath
	}

	for name, text := range copies {
		if path.Dir(name) == folder {
			o.files[filepath.Join(machineDir, name)] = text
		} else {
			o.files[filepath.Join(module.Dir, name)] = text
		}
	}
	return path.Join(machineParent, folder), nil
}

// newHook returns the statement that sets hook.New to a function which creates the machine.
func (o *overlay) newHook() string {
	results, fails := gotypes.Results(o.Function)
	args := "t"
	if o.Adapter != nil { // for nil, an adapter uses its default arguments
		args = strings.Repeat("nil, ", o.Function.Signature().Params().Len())
	}

	call := "m := " + o.Function.Name() + "(" + args + ")"
	if fails {
		call = "m, err := " + o.Function.Name() + "(" + args + ")\nif err != nil {\nt.Fatal(err)\n}"
	}

	// Some methods of a value may need its address.
	result := "m"
	if !types.IsInterface(results[0]) && !gotypes.IsPointer(results[0]) {
		result = "&m"
	}
	return fmt.Sprintf("lockstep_hook.New = func(t *lockstep_testing.T) interface{} {\n%s\nreturn %s\n}", call, result)
}

// alsoTemplate sets hook.Also for a machine that is declared as "type fsm Store". The function converts the machine to
// its base type, whose properties count too.
const alsoTemplate = `lockstep_hook.Also = func(lockstep_value interface{}) interface{} {
	if lockstep_machine, _ := lockstep_value.(*%s); lockstep_machine != nil {
		return (*%s)(lockstep_machine)
	}
	return nil
}`

// setupFields returns the source text for the fields of the machine.Setup literal, apart from New and Also.
func (o *overlay) setupFields() string {
	var paths []string
	var modules strings.Builder
	for _, m := range modulesOf(o.Inspection) {
		paths = append(paths, m.Path)
		fmt.Fprintf(&modules, "{Path: %q, Dir: %q}, ", m.Path, m.Dir)
	}

	var scratch []string
	o.Try("the uses of batches", func() { scratch = o.scratchFields() })

	fields := fmt.Sprintf("Modules: []lockstep_sources.Module{%s},\n"+
		"Rule: lockstep_image.Rule{Modules: %#v, Package: %q, Local: %#v, Scratch: %#v}", &modules, paths,
		o.Package.ImportPath, o.Local, scratch)
	if names := ignoredProperties(o.Inspection); names != nil {
		fields += fmt.Sprintf(",\nIgnored: %#v", names)
	}
	if o.serverFields != nil {
		fields += fmt.Sprintf(",\nServerFields: %#v", o.serverFields)
	}
	o.Try("the getters", func() { fields += fmt.Sprintf(",\nGetters: %#v", o.Getters()) })
	return fields
}

// modulesOf returns the user's modules in the build. A vendored module has no directory of its own, so that is derived
// from a package's.
func modulesOf(in *gobuild.Inspection) (modules []sources.Module) {
	for _, p := range in.Source.UserPackages {
		dir := p.Module.Dir
		if dir == "" {
			dir = strings.TrimSuffix(p.Dir, filepath.FromSlash(strings.TrimPrefix(p.ImportPath, p.Module.Path)))
		}
		modules = ordered.Add(modules, sources.Module{Path: p.Module.Path, Dir: dir})
	}
	return modules
}
