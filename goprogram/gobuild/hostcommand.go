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

// HostCommand is a command of the user's that builds a package for the host, and is to do so with changed files. It is
// the go command, or runs that.
type HostCommand struct {
	args []string
	// flags are those in args, and goflags is the value of GOFLAGS.
	flags   []commandFlag
	goflags string
	// own has the user's overlay.
	own settings
	// moduleDir is the directory of the package's module, and seenDir the command's path to it. The go command resolves
	// no symbolic links in an overlay.
	moduleDir, seenDir string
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

	h.seenDir = pathFrom(dir, moduleDir)
	if overlayFile == "" {
		return h, nil
	}
	return h, h.own.readOverlay(fsutil.Resolve(dir, overlayFile), dir)
}

// pathFrom returns dir or its ancestor if that is the directory target, and otherwise target.
func pathFrom(dir, target string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if fsutil.IsSameFile(dir, target) {
			return dir
		}
	}
	return target
}

// seen returns the command's path to a file of the module. That of another module stays as it is.
func (h *HostCommand) seen(path string) string {
	if rest, ok := strings.CutPrefix(path, h.moduleDir+string(filepath.Separator)); ok {
		return filepath.Join(h.seenDir, rest)
	}
	return path
}

// ReadFile returns a file of the module as the command would compile it.
func (h *HostCommand) ReadFile(path string) ([]byte, error) { return h.own.readFile(h.seen(path)) }

// WithOverlay returns the command with files of the module on top of the user's own overlay. It writes the file list,
// and others with that prefix.
func (h *HostCommand) WithOverlay(ctx context.Context, files map[string][]byte, list string) (*exec.Cmd, error) {
	changed := overlay{}
	for path, contents := range files {
		changed[h.seen(path)] = contents
	}
	if err := changed.write(list, h.own.replaced); err != nil {
		return nil, err
	}

	args := slices.Clone(h.args)
	for _, f := range h.flags {
		if f.name == "overlay" {
			args[f.last] = strings.TrimSuffix(args[f.last], f.value) + list
		}
	}

	// GOFLAGS also reaches the go commands of a script, and of a test that builds its server.
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(cmd.Environ(), "GOFLAGS="+h.goflags+" -vet=off -cover=false "+quote("-overlay="+list))
	return cmd, nil
}

// commandFlag is a flag on the line of a go command.
type commandFlag struct {
	name, value string
	// last is the position of its last word.
	last int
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

// valueFlags are the flags of go run that take a value, and those of go test whose values matter or may look like flags.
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
		case isFlag && (name == "args" || name == ""):
			return flags
		case isFlag:
			if !joined && slices.Contains(valueFlags, name) && i+1 < len(args) {
				i++
				value = args[i]
			}
			flags = append(flags, commandFlag{name, value, i})
		case subcommand == "":
			subcommand = args[i]
		case subcommand != "test": // only that takes flags after the packages
			return flags
		}
	}
	return flags
}
