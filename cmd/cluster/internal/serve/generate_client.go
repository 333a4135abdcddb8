package serve

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/initcmd"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// This file finds the //go:generate lines that write a package's typed client, for `cluster up --watch`.
//
//	module ──▶ Go files ──▶ lines, split as by go generate ──▶ cluster build DIR --client OUT
//
// It only parses the lines, and runs no command: saving a file must not execute code on the developer's machine.
//
// Build constraints are ignored. Users run such lines with -tags or by naming the file, and neither changes the client.

// generatedClient has the arguments of `cluster build Package --client Out`. The paths are relative if they are below
// the working directory, and else absolute.
type generatedClient struct{ Package, Out string }

// generatedClients returns the clients of the package in dir that the lines of its module generate. Of several lines
// for one directory, the last counts. Files that cannot be read are ignored.
func generatedClients(dir string) (clients []generatedClient) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil
	}

	// The first walk misses a package in a directory such as testdata.
	files := goFiles(cmp.Or(fsutil.FindAbove(dir, "go.mod"), dir))
	if !slices.ContainsFunc(files, func(file string) bool { return filepath.Dir(file) == dir }) {
		files = append(files, goFiles(dir)...)
	}

	for _, file := range files {
		source, _ := os.ReadFile(file)
		for _, words := range generateCommands(file, source) {
			c, ok := parseClientCommand(filepath.Dir(file), words)
			if ok && fsutil.IsSameFile(c.Package, dir) {
				clients = slices.DeleteFunc(clients, func(old generatedClient) bool { return old.Out == c.Out })
				clients = append(clients, c)
			}
		}
	}
	return clients
}

func isModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}

// goFiles returns the Go files of the packages that ./... matches in root, except those in node_modules.
func goFiles(root string) (files []string) {
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return nil
		}

		path := filepath.Join(root, name)
		isHidden := strings.ContainsAny(e.Name()[:1], "._")
		isForeign := slices.Contains([]string{"testdata", "vendor", "node_modules"}, e.Name())
		switch {
		case e.IsDir() && (isHidden || isForeign || isModule(path)):
			return fs.SkipDir
		case !e.IsDir() && !isHidden && strings.HasSuffix(name, ".go"):
			files = append(files, path)
		}
		return nil
	})
	return files
}

// parseClientCommand returns the client that a command writes if it runs in dir, and whether it writes one.
func parseClientCommand(dir string, words []string) (generatedClient, bool) {
	if filepath.Base(words[0]) == "go" {
		dir, words = cutGoCommand(dir, words[1:])
	}
	if len(words) < 2 || words[1] != "build" {
		return generatedClient{}, false
	}
	if program, _, _ := strings.Cut(filepath.Base(words[0]), "@"); program != "cluster" {
		return generatedClient{}, false
	}

	args := slices.Clone(words[2:])
	for i, arg := range args {
		if name, _, _ := strings.Cut(arg, "="); name == "-client" { // as package flag spells it
			args[i] = "-" + arg
		}
	}
	pkg, out, ok := initcmd.ParseClientArgs(args)
	return generatedClient{
		Package: relativeIfBelow(fsutil.Resolve(dir, pkg)),
		Out:     relativeIfBelow(fsutil.Resolve(dir, out)),
	}, ok
}

// goValueFlags are the flags of go run and go tool that take a value.
var goValueFlags = strings.Fields("C asmflags buildmode compiler covermode coverpkg exec gccgoflags gcflags " +
	"installsuffix ldflags mod modfile overlay p pgo pkgdir tags toolexec")

// cutGoCommand returns the directory and the command line of the program that `go run` or `go tool` starts. args follow
// the word "go". The command is nil for other verbs.
func cutGoCommand(dir string, args []string) (workDir string, command []string) {
	hasVerb := false
	for len(args) > 0 {
		word := args[0]
		switch {
		case strings.HasPrefix(word, "-"):
			name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
			if !hasValue && len(args) > 1 && slices.Contains(goValueFlags, name) {
				args = args[1:]
				value = args[0]
			}
			if name == "C" {
				dir = fsutil.Resolve(dir, value)
			}
		case hasVerb:
			return dir, args
		case word == "run" || word == "tool":
			hasVerb = true
		default:
			return dir, nil
		}
		args = args[1:]
	}
	return dir, nil
}

// relativeIfBelow makes an absolute path relative, if it is below the working directory.
func relativeIfBelow(path string) string {
	workDir, _ := os.Getwd() // Rel fails without one
	if relative, err := filepath.Rel(workDir, path); err == nil && filepath.IsLocal(relative) {
		return relative
	}
	return path
}
