package gobuild

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// HostCommand is a command line of the user's that builds a package for the host, such as "go test ./...". Lockstep
// runs it with an overlay of changed files. The command is the go command, or a script that runs the go command.
type HostCommand struct {
	// args is the command line, beginning with the program.
	args []string
	// flags has the flags in args that the go command reads.
	flags []commandFlag
	// goflags is the value of GOFLAGS.
	goflags string
	// userOverlay holds only the user's own -overlay.
	userOverlay settings
	// moduleDir is the directory of the package's module.
	moduleDir string
	// commandModuleDir is the path by which the command reaches moduleDir, which may lead through a symbolic link. The
	// overlay must use it, since the go command resolves no links there.
	commandModuleDir string
}

// ReadHostFile is like ReadFile, without the patches for a replica.
func (p *Package) ReadHostFile(path string) ([]byte, error) {
	return (&settings{replaced: p.source.settings.replaced}).readFile(path)
}

// NewHostCommand reads the flags of a command that will run in the current directory, and builds the module in
// moduleDir.
func NewHostCommand(ctx context.Context, moduleDir string, args []string) (*HostCommand, error) {
	dir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	env, err := readGoEnv(ctx, dir)
	if err != nil {
		return nil, err
	}

	h := &HostCommand{args: args, flags: commandFlags(args), goflags: env.GOFLAGS, moduleDir: moduleDir}

	// A flag on the command line overrides GOFLAGS.
	overlayFile, _ := parseFlags(splitQuoted(env.GOFLAGS)).last("overlay")
	for _, f := range h.flags {
		switch {
		case f.name == "C":
			if dir, err = filepath.EvalSymlinks(fsutil.Resolve(dir, f.value)); err != nil {
				return nil, err
			}
		case f.name == "overlay":
			overlayFile = f.value
		case f.ignoresOverlay():
			return nil, fmt.Errorf("-%s does not work with the overlay that records entries: leave it out", f.name)
		}
	}

	h.commandModuleDir = pathFrom(dir, moduleDir)
	if overlayFile == "" {
		return h, nil
	}
	return h, h.userOverlay.readOverlay(fsutil.Resolve(dir, overlayFile), dir)
}

// pathFrom returns the path to the directory target as a command in dir spells it: dir or the ancestor of dir that is
// the same directory. If there is none, it returns target.
func pathFrom(dir, target string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if fsutil.IsSameFile(dir, target) {
			return dir
		}
	}
	return target
}

// commandPath returns the command's path to a file of the module. It returns the path of any other file unchanged.
func (h *HostCommand) commandPath(path string) string {
	if rest, ok := strings.CutPrefix(path, h.moduleDir+string(filepath.Separator)); ok {
		return filepath.Join(h.commandModuleDir, rest)
	}
	return path
}

// ReadFile returns a file of the module as the command would compile it.
func (h *HostCommand) ReadFile(path string) ([]byte, error) {
	return h.userOverlay.readFile(h.commandPath(path))
}

// WithOverlay returns the command with an overlay that has files on top of the user's own replacements. It writes the
// overlay to the path list, and the contents of the files to paths with that prefix.
func (h *HostCommand) WithOverlay(ctx context.Context, files map[string][]byte, list string) (*exec.Cmd, error) {
	changed := overlay{}
	for path, contents := range files {
		changed[h.commandPath(path)] = contents
	}
	if err := changed.write(list, h.userOverlay.replaced); err != nil {
		return nil, err
	}

	// An -overlay on the command line would override the one in GOFLAGS, so its value is replaced too.
	args := slices.Clone(h.args)
	for _, f := range h.flags {
		if f.name == "overlay" {
			args[f.lastArg] = strings.TrimSuffix(args[f.lastArg], f.value) + list
		}
	}

	// GOFLAGS also reaches the go commands of a script, and of a test that builds its server.
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(cmd.Environ(), "GOFLAGS="+h.goflags+" -vet=off -cover=false "+quote("-overlay="+list))
	return cmd, nil
}

// commandFlag is a flag on the line of a go command.
type commandFlag struct {
	// name is the flag's name without dashes.
	name string
	// value is "" for a flag without one.
	value string
	// lastArg is the index of the argument that holds the value, or of the flag itself if it has no separate value.
	lastArg int
}

// ignoresOverlay reports whether the flag starts a tool that needs the files on disk.
func (f commandFlag) ignoresOverlay() bool {
	switch f.name {
	case "cover", "covermode", "coverpkg", "coverprofile":
		return f.value != "false"
	case "vet":
		return f.value != "off"
	}
	return false
}

// valueFlags are the flags that may have their value in the next argument. The list has all such flags of go run. Of go
// test, it has the flags whose values matter here, or may look like flags.
var valueFlags = strings.Fields(`C p asmflags buildmode compiler covermode coverpkg exec gccgoflags gcflags
	installsuffix ldflags mod modfile overlay pgo pkgdir tags toolexec bench run skip vet`)

// commandFlags returns the flags that the go command reads from args, as opposed to those of the user's program. It
// returns none for another command.
func commandFlags(args []string) (flags []commandFlag) {
	if filepath.Base(args[0]) != "go" {
		return nil
	}

	subcommand := ""
	for i := 1; i < len(args); i++ {
		name, value, joined := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		switch isFlag := strings.HasPrefix(args[i], "-"); {
		case isFlag && (name == "args" || name == ""): // the rest is for the user's program
			return flags
		case isFlag:
			if !joined && slices.Contains(valueFlags, name) && i+1 < len(args) {
				i++
				value = args[i]
			}
			flags = append(flags, commandFlag{name, value, i})
		case subcommand == "":
			subcommand = args[i]
		case subcommand != "test": // only go test takes flags after the packages
			return flags
		}
	}
	return flags
}
