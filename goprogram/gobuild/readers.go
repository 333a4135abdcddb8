package gobuild

import (
	"context"
	"fmt"
	"go/ast"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/reads"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Reader is a line of the user's code that reads a field. A report shows such lines for a field that differs between
// replicas, so that the user can judge whether the difference matters. Control characters in its texts are escaped.
type Reader struct {
	// Place is FILE:LINE. For a file outside the root package, FILE is the path from the root of its module.
	Place string `json:"place"`
	// Function is the name of the function around the line, or "".
	Function string `json:"function,omitempty"`
	// Text is the line itself. A long line is shortened.
	Text string `json:"text"`
}

// Readers maps the name of a field, such as "Gate.scans", to at most maxReaders lines that read it, in the order of
// reads.Finder.Of. The list is empty for a field that no line reads, and nil for an unknown field.
type Readers map[string][]Reader

const maxReaders = 3

// ModuleReaders returns the readers of fields in the source of a raft.FSM's module.
func ModuleReaders(ctx context.Context, dir string, fields []string) (Readers, error) {
	return findReaders(ctx, dir, fields, func(ctx context.Context) (*source, error) {
		return loadProgram(ctx, dir, true)
	})
}

// HostReaders is like ModuleReaders for the source that Inspect reads. It needs only o.Scratch and o.Toolchain.
func HostReaders(ctx context.Context, dir string, fields []string, o InspectOptions) (Readers, error) {
	return findReaders(ctx, dir, fields, func(ctx context.Context) (*source, error) {
		ctx, err := withHostSettings(ctx, dir, o)
		if err != nil {
			return nil, err
		}
		settingsOf(ctx).addTag(raftfsm.Tag)
		return load(ctx, dir)
	})
}

// findReaders loads the source with open, and returns the readers of fields. It turns a panic into an error, since a
// verdict can do without the result.
func findReaders(ctx context.Context, dir string, fields []string,
	open func(context.Context) (*source, error)) (found Readers, err error) {
	find := func(ctx context.Context) error {
		s, err := open(ctx)
		if err == nil {
			found = readerLister{Code: s.Code, settings: s.settings}.readersOf(fields)
		}
		return err
	}
	if failure := catchPanic(func() { err = withSettings(ctx, dir, Flags{}, find) }); failure != nil {
		return nil, fmt.Errorf("the analysis has failed (%v)", failure)
	}
	return found, err
}

// readerLister turns the reads that package reads finds into lines of text for the user.
type readerLister struct {
	*gosource.Code
	settings *settings
}

func (l readerLister) readersOf(fields []string) Readers {
	// The root may be an external test. The package that it tests is the first one in the same directory.
	l.Root = ordered.Find(l.UserPackages, func(p *gosource.Checked) bool { return p.Dir == l.Root.Dir })
	finder := reads.NewFinder(l.Code)

	found := Readers{}
	for _, name := range fields {
		selectors, isKnown := finder.Of(name)
		if isKnown {
			found[name] = []Reader{}
		}
		for _, e := range selectors {
			if len(found[name]) < maxReaders {
				found[name] = ordered.Add(found[name], l.readerAt(e.Sel))
			}
		}
	}
	return found
}

func (l readerLister) readerAt(id *ast.Ident) Reader {
	at := position(l.Code, id.Pos())
	file := filepath.Base(at.Filename)
	if p := l.PackageAt(id.Pos()); p != l.Root {
		file = strings.TrimPrefix(p.ImportPath+"/", p.Module.Path+"/") + file
	}
	r := Reader{Place: display.OneLine(fmt.Sprintf("%s:%d", file, at.Line))}
	if fn := gosource.Around[*ast.FuncDecl](l.Code, id); fn != nil {
		r.Function = fn.Name.Name
	}

	text, _ := l.settings.readFile(at.Filename) // the place is useful without it
	if lines := strings.Split(string(text), "\n"); at.Line <= len(lines) {
		r.Text = display.OneLine(display.Shortened(strings.Join(strings.Fields(lines[at.Line-1]), " ")))
	}
	return r
}
