package gobuild

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// settings are the flags, environment and overlays that all go commands of one build share. They come from GOFLAGS and
// Options.Flags, and travel in the context: see withSettings.
type settings struct {
	// args has flags for go list and go build.
	args []string
	// env has variables that are added to the environment of each go command.
	env []string
	// goVersion is the GOVERSION of the toolchain that runs, or "" if go env fails.
	goVersion string
	// experiment is the user's GOEXPERIMENT.
	experiment string
	// modCache is GOMODCACHE, or "" if go env fails.
	modCache string
	// goPath is the path of the go command for all platforms. "" means the go command in PATH.
	goPath string
	// linkerVariables has the linker's -X flags, each as "-X" followed by its definition.
	linkerVariables []string
	// modfile is the absolute path of the user's -modfile, or "".
	modfile string
	// overlayFile is the absolute path of the file from which replaced was read, or "".
	overlayFile string
	// goMod is the user's go.mod, or modfile if that is set. It is "" in a workspace, and outside a module.
	goMod string
	// updatesGoMod is set under -mod=mod, with which the go command changes go.mod and go.sum as the imports need.
	updatesGoMod bool
	// goModCopy is the copy of goMod that the go command changes under -mod=mod, or "".
	goModCopy string
	// replaced is the user's overlay. It maps the absolute path of a file to the path of its replacement, or to "" if
	// the overlay deletes the file.
	replaced map[string]string
	// patches has the changes to packages that do not compile for wasip1. Commands for the host do not get them.
	patches patches
	// patchesMainModule allows patches in the user's main module too, since the server around a raft.FSM was not
	// written for wasip1. loadProgram sets it for the load with the tag lockstep, unless the package uses cgo.
	patchesMainModule bool
	// forHost makes load read the package and its tests for the host. Nothing is then compiled for wasip1.
	forHost bool
	// withoutTests makes a load for the host leave out the test files.
	withoutTests bool
	// borrowed is nil unless replaced has files of a newer version.
	borrowed *borrowed
	// warnings has the problems with the settings themselves. They begin the warnings of a source.
	warnings []string
}

type settingsKey struct{}

// settingsOf returns the settings in ctx, or default settings if it has none.
func settingsOf(ctx context.Context) *settings {
	if s, ok := ctx.Value(settingsKey{}).(*settings); ok {
		return s
	}
	return &settings{goVersion: ownGo}
}

// withSettings calls work with a context in which go commands follow f and GOFLAGS.
func withSettings(ctx context.Context, dir string, f Flags, work func(context.Context) error) error {
	s, err := resolveSettings(ctx, dir, f)
	if err != nil {
		return err
	}

	if s.overlayFile == "" && !s.updatesGoMod {
		return s.withToolchain(ctx, dir, work)
	}

	return withScratch("lockstep-overlay-", func(scratch string) error {
		// The overlay is written again, with absolute paths: the go commands run in another directory.
		if s.overlayFile != "" {
			list := filepath.Join(scratch, "overlay.json")
			if err := (overlay{}).write(list, s.replaced); err != nil {
				return err
			}
			s.args = append(s.args, "-overlay="+list)
		}

		if s.updatesGoMod {
			if err := s.copyGoMod(scratch); err != nil {
				return err
			}
		}
		return s.withToolchain(ctx, dir, work)
	})
}

// resolveSettings combines f with the output of go env for the package in dir.
func resolveSettings(ctx context.Context, dir string, f Flags) (*settings, error) {
	s := &settings{}
	env, err := readGoEnv(ctx, dir)
	if err != nil {
		return s, nil // go list fails too, and explains why
	}
	s.goVersion = env.GOVERSION
	s.modCache = env.GOMODCACHE
	s.experiment = cmp.Or(f.Experiment, env.GOEXPERIMENT)

	flags := parseFlags(slices.Concat(splitQuoted(env.GOFLAGS), f.Args))
	if s.linkerVariables, err = flags.linkerVariables(); err != nil {
		return nil, err
	}
	if err := flags.checkCompilerFlags(); err != nil {
		return nil, err
	}
	if f.Experiment != "" {
		s.env = []string{"GOEXPERIMENT=" + f.Experiment}
	}
	for _, name := range []string{"tags", "toolexec"} {
		if value, ok := flags.last(name); ok {
			s.args = append(s.args, "-"+name+"="+value)
		}
	}

	if f.Dir == "" {
		f.Dir = dir
	}
	if f.Dir, err = filepath.Abs(f.Dir); err != nil {
		return nil, err
	}
	if err := s.followModuleFlags(ctx, flags, f.Dir, env); err != nil {
		return nil, err
	}
	if env.GOWORK == "" && env.GOMOD != "" && env.GOMOD != os.DevNull {
		mode, _ := flags.last("mod")
		s.goMod = cmp.Or(s.modfile, env.GOMOD)
		s.updatesGoMod = mode == "mod"
	}

	if path, _ := flags.last("overlay"); path != "" {
		return s, s.readOverlay(fsutil.Resolve(f.Dir, path), f.Dir)
	}
	s.args = append(s.args, "-overlay=") // f.Args may have cancelled an -overlay in GOFLAGS
	return s, nil
}

// followModuleFlags follows -mod and -modfile of a command that ran in dir. own is the go env of the package that is
// built, which may be in another module.
func (s *settings) followModuleFlags(ctx context.Context, flags flagValues, dir string, own goEnv) error {
	mode, hasMode := flags.last("mod")
	modfile, hasModfile := flags.last("modfile")
	if !hasMode && !hasModfile {
		return nil
	}
	other, err := readGoEnv(ctx, dir)
	if err != nil {
		return err
	}

	// The go.mod and the vendor directory of one module say nothing about another.
	if !fsutil.IsSameFile(own.root(), other.root()) {
		if modfile != "" {
			s.warnings = append(s.warnings, "-modfile does not apply to the program, which has its own "+own.root())
		}
		modfile = ""
		if mode == "vendor" {
			mode = "" // the default uses a vendor directory if there is one
		}
	}
	s.modfile = fsutil.Resolve(dir, modfile)
	s.args = append(s.args, "-mod="+mode, "-modfile="+s.modfile)
	return nil
}

// readOverlay reads the file of -overlay, whose paths are relative to dir.
func (s *settings) readOverlay(path, dir string) error {
	var list struct{ Replace map[string]string }
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return fmt.Errorf("the build cannot follow -overlay: %w", err)
	}

	s.overlayFile = path
	s.replaced = map[string]string{}
	for from, to := range list.Replace {
		s.replaced[fsutil.Resolve(dir, from)] = fsutil.Resolve(dir, to)
	}
	return nil
}

// readFile returns the contents of a file as the go command sees it.
func (s *settings) readFile(path string) ([]byte, error) {
	if text, ok := s.patches.files[path]; ok {
		return text, nil
	}
	if original, ok := s.patches.copied[path]; ok {
		path = original
	} else if replacement, ok := s.replaced[path]; ok {
		path = replacement
	}
	return os.ReadFile(path)
}

// goEnv is a part of the output of go env.
type goEnv struct{ GOFLAGS, GOMOD, GOWORK, GOENV, GOVERSION, GOEXPERIMENT, GOMODCACHE string }

func readGoEnv(ctx context.Context, dir string) (env goEnv, err error) {
	err = readGoJSON(ctx, dir, &env, "env", "-json", "GOFLAGS", "GOMOD", "GOWORK", "GOENV", "GOVERSION", "GOEXPERIMENT",
		"GOMODCACHE")
	if env.GOWORK == "off" {
		env.GOWORK = ""
	}
	return env, err
}

// root returns the path of the go.work, or else of the go.mod.
func (e goEnv) root() string {
	if e.GOWORK != "" {
		return e.GOWORK
	}
	return e.GOMOD
}

// readGoJSON decodes the output of a go command that takes no build flags.
func readGoJSON(ctx context.Context, dir string, into any, args ...string) error {
	out, err := newGoCommand(ctx, dir, args...).Output()
	if err == nil {
		err = json.Unmarshal(out, into)
	}
	if err != nil {
		return fmt.Errorf("go %s: %w", args[0], err)
	}
	return nil
}
