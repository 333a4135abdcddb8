package clustertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/clustertest/internal/testbinary"
	"github.com/lockstep-raft/lockstep/clustertest/internal/values"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// The working directory and the environment before any test has changed them.
var (
	startDir, _ = os.Getwd() // without it, a child starts in the current directory
	startEnv    = os.Environ()
)

// buildFlags returns the flags with which the test was built, and the names of those that are not known.
var buildFlags = sync.OnceValues(func() (gobuild.Flags, []string) { return testbinary.Flags(startDir) })

// builder identifies the code that builds the programs.
var builder = sync.OnceValue(testbinary.Lockstep)

// loadPrograms builds or reads the programs and their upgrades.
func loadPrograms(t testing.TB, list []Program) (*programs, error) {
	isDefault := len(list) == 0
	if isDefault {
		list = []Program{{Path: "."}}
	}
	ps := &programs{}
	for _, p := range list {
		loaded, err := loadProgram(t, p)
		if err != nil && isDefault {
			return nil, fmt.Errorf("%w\n(if the replicated package is in another directory, set Options.Programs "+
				`to []clustertest.Program{{Path: "../DIRECTORY"}})`, err)
		}
		if err != nil {
			return nil, err
		}
		if ps.named(loaded.Name) != nil {
			return nil, fmt.Errorf("two programs are named %s: give one a Name", loaded.Name)
		}
		ps.List = append(ps.List, loaded)
	}
	ps.link()
	for i, p := range ps.List {
		first := p.Versions[0]
		arg, err := ps.installArg(first, list[i].Args)
		if err != nil {
			return nil, fmt.Errorf("the Args of program %s: %w", p.Name, err)
		}
		first.Module.Arg, first.Module.Variables = arg, appproperty.Variables(ps.names)
	}
	return ps, nil
}

func loadProgram(t testing.TB, p Program) (*program, error) {
	if p.Path == "" {
		return nil, errors.New("a program has no Path")
	}
	loaded := &program{Name: cmp.Or(p.Name, workload.ModuleName(p.Path)), MayPanic: p.MayPanic}
	var described *candid.Description
	if p.Interface != "" {
		var err error
		if described, err = workload.ReadInterface(readFile, p.Interface); err != nil {
			return nil, fmt.Errorf("the Interface of program %s: %w", loaded.Name, cmp.Or(errors.Unwrap(err), err))
		}
	}

	isOtherPackage := func(path string) bool { return path != p.Path && gobuild.IsPackage(path) }
	for _, path := range slices.Concat([]string{p.Path}, p.Upgrades) {
		isOldRelease := path == p.Path && slices.ContainsFunc(p.Upgrades, isOtherPackage)
		v, err := loadVersion(t, loaded.Name, path, isOldRelease)
		if err != nil {
			return nil, err
		}
		m := &v.Module
		if described != nil && (path == p.Path || m.Interface == nil) {
			m.Describe(described)
		}
		v.FieldNames = values.FieldNamesOf(m.Interface)
		for _, ignored := range m.Properties.Ignored {
			t.Logf("%s: %s is not judged as a property: %s", path, ignored.Method, ignored.Why)
		}
		loaded.Versions = append(loaded.Versions, v)
	}
	return loaded, nil
}

// loadVersion refuses a package that no cluster would take, unless it is an old release: its upgrade may be the fix.
func loadVersion(t testing.TB, name, path string, isOldRelease bool) (*version, error) {
	file, err := readModule(t, path)
	if err != nil {
		return nil, err
	}
	if file.NotForClusters != nil && !isOldRelease {
		return nil, file.NotForClusters
	}

	var p *canister.Program
	m, err := workload.ParseModule(name, file.Wasm)
	if err == nil {
		p, err = canister.Config{Limits: canister.DefaultLimits(), Rules: fsm.NewestRules}.Prepare(m.Wasm)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be installed as %s: %w", path, name, file.WithSizeAdvice(err))
	}
	_, isGo := p.Metadata(gobuild.Metadata)
	return &version{Path: path, Go: isGo, Module: m, Queries: m.AllQueries(),
		constants: gobuild.ConstantsOf(p).Integers}, nil
}

// readModule returns the contents of a module file, or builds the Go package in a directory.
func readModule(t testing.TB, path string) (*gobuild.Module, error) {
	if !gobuild.IsPackage(path) {
		file, err := readFile(path, workload.MaxModuleBytes)
		return &gobuild.Module{Wasm: file}, err
	}
	flags, unknown := buildFlags()
	if len(unknown) > 0 {
		t.Logf("the command line of go test is not known, so %s follows %s only from GOFLAGS", path,
			strings.Join(unknown, ", "))
	}
	options := gobuild.Options{Cache: usercache.Default(), Flags: flags}
	m, inputs, err := gobuild.Reuse(context.Background(), path, options, builder())
	if err != nil {
		return nil, err
	}

	for _, input := range inputs {
		declareInput(input)
	}
	for _, name := range gobuild.InputVariables {
		os.Getenv(name) // the go command records what a test looks up
	}

	for _, warning := range m.Warnings {
		t.Log(warning)
	}
	return m, nil
}

func readFile(path string, limit int64) ([]byte, error) {
	declareInput(path)
	if info, err := os.Stat(path); err == nil && info.Size() > limit {
		return nil, fmt.Errorf("%s has more than %d bytes", path, limit)
	}
	return os.ReadFile(path)
}

// declareInput makes the test's cached result depend on a file, or on the entries of a directory. The go command
// records what a test opens, but only under paths that begin with the root of the test's module. So the path leads
// through the package's directory, and is not cleaned.
func declareInput(path string) {
	from, err := filepath.EvalSymlinks(startDir)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err == nil {
		path, err = filepath.Rel(from, path)
	}
	if err != nil {
		return // the working directory is gone, which reading the file reports
	}
	if f, err := os.Open(startDir + string(filepath.Separator) + path); err == nil {
		_ = f.Close() // nothing was read
	}
}
