package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// pkg is a package that is measured. Byte i of its counter file is 1 once block i has been reached.
type pkg struct {
	ImportPath, Name, Dir string
	GoFiles               []string
	Counters              string
	Blocks                []block
}

// block is a sequence of statements that run together.
type block struct {
	File                             string
	Line, Column, EndLine, EndColumn int
	Statements                       int
}

// indexFile holds the list of packages in the output directory.
const indexFile = "packages.json"

// build compiles program into dir, with zeroed coverage counters for the packages that match patterns.
func build(dir, program string, patterns []string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	sources := filepath.Join(dir, "sources")
	if err := os.MkdirAll(sources, 0o755); err != nil {
		return err
	}
	packages, err := list(program, patterns)
	if err != nil {
		return err
	}
	files := map[string]string{}
	for _, p := range packages {
		p.Counters = filepath.Join(dir, strings.ReplaceAll(p.ImportPath, "/", "_")+".counters")
		if err := p.instrument(files); err != nil {
			return err
		}
	}
	index, _ := json.Marshal(packages) // strings and numbers always encode
	if err := os.WriteFile(filepath.Join(dir, indexFile), index, 0o644); err != nil {
		return err
	}
	path, err := overlay.Write(sources, files)
	if err == nil {
		_, err = output("go", "build", "-overlay", path, "-o", filepath.Join(dir, "program"), program)
	}
	return err
}

func output(name string, args ...string) (string, error) {
	command := exec.Command(name, args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", command, err)
	}
	return string(out), nil
}

// list returns the packages that match a pattern and are part of the program.
func list(program string, patterns []string) ([]*pkg, error) {
	linked, err := output("go", "list", "-deps", program)
	if err != nil {
		return nil, err
	}
	matched, err := output("go", append([]string{"list", "-json=ImportPath,Name,Dir,GoFiles"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	var packages []*pkg
	for decoder := json.NewDecoder(strings.NewReader(matched)); decoder.More(); {
		p := new(pkg)
		if err := decoder.Decode(p); err != nil {
			return nil, err
		}
		if slices.Contains(strings.Fields(linked), p.ImportPath) {
			packages = append(packages, p)
		}
	}
	return packages, nil
}

// counterSource is the format of the Go file that is added to a package to declare its counters. Its arguments are the
// package's name, the path of the counter file, and that file's size.
const counterSource = `package %s

import "syscall"

var _reached = func() []byte {
	fd, err := syscall.Open(%q, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		panic("open coverage counters: " + err.Error())
	}
	defer syscall.Close(fd)
	counters, err := syscall.Mmap(fd, 0, %d, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		panic("map coverage counters: " + err.Error())
	}
	return counters
}()
`

// instrument adds the package's instrumented sources to files, which maps paths to contents for go build -overlay. It
// also creates the package's counter file.
func (p *pkg) instrument(files map[string]string) error {
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		text, err := output("go", "tool", "cover", "-mode=set", "-var=_cover", path)
		if err != nil {
			return err
		}
		if files[path], err = p.rewrite(name, text); err != nil {
			return err
		}
	}
	size := len(p.Blocks) + 1 // an empty file cannot be mapped
	files[filepath.Join(p.Dir, "zz_reached.go")] = fmt.Sprintf(counterSource, p.Name, p.Counters, size)
	return os.WriteFile(p.Counters, make([]byte, size), 0o644)
}

// The parts of go tool cover's output: a counter in the code, and the lines of the table that follows the code.
var (
	counterUse = regexp.MustCompile(`_cover\.Count\[(\d+)\]`)
	position   = regexp.MustCompile(`(?m)^\s*(\d+), (\d+), (0x[0-9a-f]+), // \[\d+\]$`)
	statements = regexp.MustCompile(`(?m)^\s*(\d+), // \d+$`)
)

// rewrite takes text, the output of go tool cover for the file name, and appends its blocks to p.Blocks. It returns the
// code, changed to use the package's memory-mapped counters instead of those of go tool cover.
func (p *pkg) rewrite(name, text string) (string, error) {
	code, table, found := strings.Cut(text, "\nvar _cover = struct {")
	positions, sizes := position.FindAllStringSubmatch(table, -1), statements.FindAllStringSubmatch(table, -1)
	if !found || len(positions) != len(sizes) || len(sizes) != len(counterUse.FindAllString(code, -1)) {
		return "", fmt.Errorf("%s: unknown output of go tool cover", name)
	}
	first := len(p.Blocks)
	for i, at := range positions {
		columns := number(at[3])
		p.Blocks = append(p.Blocks, block{File: name, Line: number(at[1]), Column: columns & 0xffff,
			EndLine: number(at[2]), EndColumn: columns >> 16, Statements: number(sizes[i][1])})
	}
	return counterUse.ReplaceAllStringFunc(code, func(use string) string {
		return fmt.Sprintf("_reached[%d]", first+number(counterUse.FindStringSubmatch(use)[1]))
	}), nil
}

// number parses digits that a regular expression has matched.
func number(digits string) int {
	n, _ := strconv.ParseInt(digits, 0, 64)
	return int(n)
}
