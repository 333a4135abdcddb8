package gobuild

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// InputVariables are the environment variables that can change what the go command builds.
var InputVariables = []string{"GO111MODULE", "GOENV", "GOEXPERIMENT", "GOFIPS140", "GOFLAGS", "GOMODCACHE", "GOPATH",
	"GOROOT", "GOTOOLCHAIN", "GOWASM", "GOWORK", "HOME", "XDG_CONFIG_HOME"}

// EditableInputs returns the files and directories that the build of the package in dir depends on, so that a caller
// can watch them. It leaves out the toolchain and the module cache, which rarely change. The order is unspecified.
func EditableInputs(ctx context.Context, dir string) ([]filestamp.Input, error) {
	in := inputs{}
	modCache, err := in.addBuild(ctx, dir, Flags{})
	isFixed := func(input filestamp.Input) bool {
		return in[input] == ofToolchain || (modCache != "" && isWithin(input.Path, modCache))
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(in)), isFixed), err
}

// inputs has the files, directories and embed patterns that a build depends on, with absolute paths. Some do not exist,
// and would change the build if they did.
type inputs map[filestamp.Input]origin

// origin says whether an input belongs to the program or to the Go toolchain.
type origin int

const (
	// ofProgram marks an input of the user's packages, of their libraries or of the go command's configuration.
	ofProgram origin = iota
	// ofToolchain marks a file of the standard library, or a tool such as the compiler.
	ofToolchain
)

// paths returns the program's files and directories. An embed pattern is replaced by the directories that it searches.
func (in inputs) paths() (paths []string) {
	plain := inputs{}
	for input, origin := range in {
		if input.Embed != "" {
			plain.addEmbedDirs(input.Path, strings.TrimPrefix(input.Embed, "all:"))
		} else if origin == ofProgram {
			plain.add(input.Path)
		}
	}

	for input := range plain {
		paths = append(paths, input.Path)
	}
	slices.Sort(paths)
	return paths
}

// addBuild adds the inputs of the package in dir, and returns the directory of the module cache, or "".
func (in inputs) addBuild(ctx context.Context, dir string, f Flags) (modCache string, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	_, err = withGoCache(ctx, func(ctx context.Context) error {
		return withSettings(ctx, dir, f, func(ctx context.Context) error {
			s := settingsOf(ctx)
			modCache = s.modCache
			if err := in.addPackages(ctx, dir); err != nil {
				return err
			}

			// Only the analysis shows whether the package is built with this tag, so the inputs of both builds count.
			s.addTag(raftfsm.Tag)
			if err := in.addPackages(ctx, dir); err != nil {
				return err
			}
			return in.addConfiguration(ctx, dir)
		})
	})
	return modCache, err
}

func (in inputs) add(paths ...string) {
	for _, path := range paths {
		if filepath.IsAbs(path) { // the go command prints "" or "off" for a file that is not used
			in[filestamp.Input{Path: path}] = ofProgram
		}
	}
}

func (in inputs) addToolchain(paths ...string) {
	for _, path := range paths {
		in[filestamp.Input{Path: path}] = ofToolchain
	}
}

// addAbove adds the file of the given name in dir and its parents, up to the directory top.
func (in inputs) addAbove(dir, top, name string) {
	for {
		in.add(filepath.Join(dir, name))
		if dir == top || dir == filepath.Dir(dir) {
			return
		}
		dir = filepath.Dir(dir)
	}
}

// addPackages adds the directories and files of the package in dir and of its dependencies.
func (in inputs) addPackages(ctx context.Context, dir string) error {
	// With -e, go list tolerates broken packages. The build reports them, or patches a dependency that has no files for
	// wasip1.
	out, err := goCommand(ctx, dir, "list", "-deps", "-e",
		"-json=Dir,Standard,GoFiles,IgnoredGoFiles,CgoFiles,SFiles,HFiles,EmbedFiles,EmbedPatterns,Module", ".")
	if err != nil {
		return err
	}

	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p struct {
			Dir                                               string
			Standard                                          bool
			GoFiles, IgnoredGoFiles, CgoFiles, SFiles, HFiles []string
			EmbedFiles, EmbedPatterns                         []string
			Module                                            struct{ Dir string }
		}
		if err := d.Decode(&p); err != nil {
			return fmt.Errorf("read the output of go list: %w", err)
		}
		if p.Standard {
			for _, name := range p.GoFiles {
				in.addToolchain(filepath.Join(p.Dir, name))
			}
			continue
		}

		in.add(p.Dir)
		for _, name := range slices.Concat(p.GoFiles, p.IgnoredGoFiles, p.CgoFiles, p.SFiles, p.HFiles, p.EmbedFiles) {
			in.add(filepath.Join(p.Dir, name))
		}
		for _, pattern := range p.EmbedPatterns {
			in[filestamp.Input{Path: p.Dir, Embed: pattern}] = ofProgram
		}
		if p.Module.Dir != "" { // a vendored package has none
			in.addAbove(p.Dir, p.Module.Dir, "go.mod") // a new one would move the package to another module
		}
	}
	return nil
}

// addEmbedDirs adds the directories in which a new file could match an embed pattern.
func (in inputs) addEmbedDirs(dir, pattern string) {
	glob, elements := globEscaper.Replace(dir), strings.Split(pattern, "/")
	for i, element := range elements {
		glob = filepath.Join(glob, element)
		matches, _ := filepath.Glob(glob) // go list has accepted the pattern
		for _, match := range matches {
			// A directory that cannot be read is added too, and its error is part of what the test cache records.
			_ = filepath.WalkDir(match, func(path string, e fs.DirEntry, err error) error {
				if err != nil || e.IsDir() || e.Type()&fs.ModeSymlink != 0 {
					in.add(path)
				}
				if i < len(elements)-1 {
					return fs.SkipAll // only a full match is embedded with all below it
				}
				return nil
			})
		}
	}
}

// addConfiguration adds the files that select the packages' directories and the flags.
func (in inputs) addConfiguration(ctx context.Context, dir string) error {
	env, err := readGoEnv(ctx, dir)
	if err != nil {
		return err
	}
	s := settingsOf(ctx)
	in.add(env.GOENV, s.overlayFile)
	in.add(slices.Collect(maps.Values(s.replaced))...)
	in.addAbove(dir, "", "go.work")

	vendor := filepath.Join(filepath.Dir(env.root()), "vendor")
	in.add(vendor, filepath.Join(vendor, "modules.txt"))
	switch {
	case env.GOWORK != "":
		return in.addModuleFile(ctx, "work", env.GOWORK, filepath.Dir(env.GOWORK))
	case s.modfile != "":
		return in.addModuleFile(ctx, "mod", s.modfile, filepath.Dir(env.GOMOD))
	}
	return in.addModuleFile(ctx, "mod", env.GOMOD, filepath.Dir(env.GOMOD))
}

// addModuleFile adds the go.work or go.mod at path, its checksums, and the go.mod of each directory that it names. Even
// a module that provides no package takes part in the selection of versions. kind is "work" or "mod", and relative
// paths in the file start at dir.
func (in inputs) addModuleFile(ctx context.Context, kind, path, dir string) error {
	in.add(path, sumFile(path))
	if replacement := settingsOf(ctx).replaced[path]; replacement != "" {
		path = replacement
	}

	var file struct {
		Use     []struct{ DiskPath string }
		Replace []struct {
			New struct{ Path, Version string }
		}
	}
	if err := readGoJSON(ctx, dir, &file, kind, "edit", "-json", path); err != nil {
		return err
	}

	for _, r := range file.Replace {
		if r.New.Version == "" { // the replacement is a directory
			in.add(filepath.Join(fsutil.Resolve(dir, r.New.Path), "go.mod"))
		}
	}
	for _, use := range file.Use {
		module := fsutil.Resolve(dir, use.DiskPath)
		if err := in.addModuleFile(ctx, "mod", filepath.Join(module, "go.mod"), module); err != nil {
			return err
		}
	}
	return nil
}
