package gobuild

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// For line coverage, `go tool cover` divides the user's files into blocks, and each of its counters is replaced by the
// call of an empty function. A fuzzer's probes then see which blocks run, and the module's memory holds no counters.
// The tool inserts no line breaks, so panics name the original lines.

// File is a source file of a module that was built with Options.Cover, or of a native raft.FSM.
type File struct {
	// Name is the package's import path and the file's name, such as "example.com/shop/cart.go".
	Name string
	// Text is the original text, without instrumentation.
	Text   []byte
	Blocks []Block
	// Path is the file's path relative to the root of its Go module. Only the build of a native raft.FSM sets it.
	Path string
}

// Block is a run of statements without branches, as `go tool cover` defines it.
type Block struct {
	// ID identifies the block in its module: see BlockOf.
	ID int
	// Start is the byte offset in File.Text at which the block begins.
	Start int
	// End is the byte offset after the block.
	End int
	// Statements is the number of statements in the block.
	Statements int
	// Function names the declaration around the block. Only the build of a native raft.FSM sets it.
	Function string
}

// blockFunc and a Block.ID form the name of the function that the block calls.
const blockFunc = "lockstepBlock"

// BlockOf returns the ID of the Block that calls the module's function with the given name, such as 7 for
// "shop.lockstepBlock7". ok is false for ordinary functions.
func BlockOf(function string) (id int, ok bool) {
	_, digits, found := strings.Cut(function, "."+blockFunc)
	id, err := strconv.Atoi(digits)
	return id, found && err == nil
}

// cover adds instrumented copies of the user's files to an overlay, and returns the originals with their blocks.
func (l *linker) cover(ctx context.Context, files overlay, scratch string) (sources []File, err error) {
	c := coverer{dir: l.Root.Dir, input: filepath.Join(scratch, "input.go")}
	for _, p := range l.UserPackages {
		for _, name := range p.GoFiles {
			f, original := File{Name: path.Join(p.ImportPath, name)}, filepath.Join(p.Dir, name)
			if f.Text, err = l.settings.readFile(original); err != nil {
				return nil, err
			}
			if files[original], err = c.instrument(ctx, &f); err != nil {
				return nil, fmt.Errorf("go tool cover %s: %w", original, err)
			}
			if len(f.Blocks) > 0 {
				sources = append(sources, f)
			}
		}
	}
	return sources, nil
}

// coverer instruments the files of one module.
type coverer struct {
	// dir is the directory in which the go command runs. It selects the toolchain.
	dir string
	// input is the path of the temporary file that the tool reads.
	input string
	// blocks is the number of blocks in the files so far, and so the ID of the next block.
	blocks int
}

var (
	// counterPattern matches a counter in the tool's output, with the block's index in its file.
	counterPattern = regexp.MustCompile(blockFunc + `s\.Count\[(\d+)\] = 1`)
	// positionPattern matches a block's entry in the tool's table: its first line, its last line, and both columns.
	positionPattern = regexp.MustCompile(`\t(\d+), (\d+), (0x\w+), // \[`)
	// statementsPattern matches a block's number of statements in that table.
	statementsPattern = regexp.MustCompile(`\t(\d+), // \d`)

	// The source's own line directives are hidden from the tool, which would report the positions that they name.
	hideDirectives = strings.NewReplacer("//line ", "//l\x01ne ", "/*line ", "/*l\x01ne ")
	showDirectives = strings.NewReplacer("//l\x01ne ", "//line ", "/*l\x01ne ", "/*line ")
)

// instrument sets f.Blocks, and returns the text to compile.
func (c *coverer) instrument(ctx context.Context, f *File) ([]byte, error) {
	if err := os.WriteFile(c.input, []byte(hideDirectives.Replace(string(f.Text))), 0o600); err != nil {
		return nil, err
	}

	cmd := newGoCommand(ctx, c.dir, "tool", "cover", "-mode=set", "-var="+blockFunc+"s", c.input)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}

	// The output is the instrumented code, followed by a variable with the table of its blocks.
	_, code, _ := strings.Cut(string(out), "\n") // the first line is a directive that names the input file
	code, table, found := strings.Cut(code, "\nvar "+blockFunc+"s = struct {")
	first := c.blocks
	f.Blocks = parseBlocks(table, f.Text, first)
	if !found || len(f.Blocks) != len(counterPattern.FindAllString(code, -1)) {
		return nil, errors.New("its output has an unknown form")
	}
	c.blocks += len(f.Blocks)

	// Each counter becomes the call of a function that is named after the block's ID. The function must not be inlined,
	// or no probe would see the call.
	text := []byte(counterPattern.ReplaceAllStringFunc(showDirectives.Replace(code), func(counter string) string {
		return fmt.Sprintf("%s%d()", blockFunc, first+parseNumber(counterPattern.FindStringSubmatch(counter)[1]))
	}))
	for _, b := range f.Blocks {
		text = fmt.Appendf(text, "\n//go:noinline\nfunc %s%d() {}\n", blockFunc, b.ID)
	}
	return text, nil
}

// parseBlocks reads the table that the tool appends to a file with the given text. IDs begin at first.
func parseBlocks(table string, text []byte, first int) (blocks []Block) {
	// The table has lines and columns, which count from 1. starts has the byte offset of each line.
	starts := []int{0}
	for line := range bytes.Lines(text) {
		starts = append(starts, starts[len(starts)-1]+len(line))
	}
	offset := func(line, column int) int {
		return min(starts[min(max(line, 1), len(starts))-1]+max(column-1, 0), len(text))
	}

	// The start column is in the low 16 bits of an entry's third number, and the end column in the high bits.
	at := positionPattern.FindAllStringSubmatch(table, -1)
	statements := statementsPattern.FindAllStringSubmatch(table, -1)
	for i := range min(len(at), len(statements)) {
		columns := parseNumber(at[i][3])
		blocks = append(blocks, Block{ID: first + i, Start: offset(parseNumber(at[i][1]), columns&0xffff),
			End: offset(parseNumber(at[i][2]), columns>>16), Statements: parseNumber(statements[i][1])})
	}
	return blocks
}

// parseNumber parses a decimal or hexadecimal number that a pattern has matched.
func parseNumber(text string) int {
	n, _ := strconv.ParseInt(text, 0, 64)
	return int(n)
}
