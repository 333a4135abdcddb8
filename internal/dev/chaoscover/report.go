package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

// count is a number of statements, and how many of them were reached.
type count struct{ reached, all int }

func (c *count) add(statements int, reached byte) {
	c.all += statements
	c.reached += statements * int(reached)
}

func (c count) missed() int { return c.all - c.reached }

func (c count) String() string {
	return fmt.Sprintf("%d of %d\t%.1f%%", c.reached, c.all, 100*float64(c.reached)/float64(max(c.all, 1)))
}

// report prints the coverage of each package, and writes a profile and a list of files by unreached statements.
func report(w io.Writer, dir string) error {
	index, err := os.ReadFile(filepath.Join(dir, indexFile))
	if err != nil {
		return err
	}
	var packages []pkg
	if err := json.Unmarshal(index, &packages); err != nil {
		return fmt.Errorf("%s: %w", indexFile, err)
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	profile, files, total := []byte("mode: set\n"), map[string]*count{}, count{}
	for _, p := range packages {
		counters, err := os.ReadFile(p.Counters)
		if err != nil || len(counters) < len(p.Blocks) {
			return errors.Join(fmt.Errorf("the counters of %s are incomplete", p.ImportPath), err)
		}
		var own count
		for i, b := range p.Blocks {
			name := p.ImportPath + "/" + b.File
			files[name] = cmp.Or(files[name], new(count))
			for _, c := range []*count{&own, &total, files[name]} {
				c.add(b.Statements, counters[i])
			}
			profile = fmt.Appendf(profile, "%s:%d.%d,%d.%d %d %d\n", name, b.Line, b.Column, b.EndLine, b.EndColumn,
				b.Statements, counters[i])
		}
		fmt.Fprintf(table, "%s\t%s\n", p.ImportPath, own)
	}
	fmt.Fprintf(table, "all statements\t%s\n", total)
	return errors.Join(table.Flush(), os.WriteFile(filepath.Join(dir, "profile"), profile, 0o644),
		os.WriteFile(filepath.Join(dir, "unreached"), []byte(unreached(files)), 0o644))
}

// unreached lists the files with unreached statements, those with the most first.
func unreached(files map[string]*count) string {
	names := slices.Sorted(maps.Keys(files))
	slices.SortStableFunc(names, func(a, b string) int { return files[b].missed() - files[a].missed() })
	var text strings.Builder
	for _, name := range names {
		if c := files[name]; c.missed() > 0 {
			fmt.Fprintf(&text, "%4d of %4d  %s\n", c.missed(), c.all, name)
		}
	}
	return text.String()
}
