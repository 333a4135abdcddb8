package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// This file relates an old version of a machine to the newer one, of which it reads only syntax.

// listing is a version of a package, as go list shows it for the host.
type listing struct {
	settings *settings
	all      []*gosource.Listed
	root     *gosource.Listed
}

// listVersion lists the package in dir, and compiles nothing.
func listVersion(ctx context.Context, dir string) (*listing, error) {
	all, err := listVariants(ctx, dir)
	if err != nil {
		return nil, err
	}
	root := ordered.Find(all, func(l *gosource.Listed) bool { return l.IsUsers() && fsutil.IsSameFile(l.Dir, dir) })
	if root == nil {
		return nil, errors.New("it is no package of a Go module")
	}
	return &listing{settings: settingsOf(ctx), all: all, root: root}, nil
}

// listNewer lists o.Newer with the files that the build of its machine has.
func listNewer(ctx context.Context, o InspectOptions) (newer *listing, err error) {
	err = withSettings(ctx, o.Newer, Flags{}, func(ctx context.Context) error {
		ctx, err := withHostSettings(ctx, o.Newer, InspectOptions{Scratch: o.Scratch, Discover: true})
		if err == nil {
			settingsOf(ctx).addTag(raftfsm.Tag)
			newer, err = listVersion(ctx, o.Newer)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the new version in %s: %w", o.Newer, err)
	}
	return newer, nil
}

func (l *listing) has(dir string) bool {
	return slices.ContainsFunc(l.all, func(p *gosource.Listed) bool { return p.Dir == dir })
}

// olderPath returns the import path that a package of the newer version l has beside older, the counterpart of l.root.
func (l *listing) olderPath(importPath string, older *gosource.Listed) string {
	if importPath == l.root.ImportPath+"_test" {
		return older.ImportPath + "_test"
	}

	// With m/app/fsm and m/old/fsm, m/app/store is m/old/store. With m/v2/fsm and m/fsm, m/v2/store is m/store.
	from, to := l.root.ImportPath, older.ImportPath
	for from != to && path.Base(from) == path.Base(to) && from != l.root.Module.Path && to != older.Module.Path {
		from, to = path.Dir(from), path.Dir(to)
	}

	for _, prefixes := range [][2]string{{from, to}, {l.root.Module.Path, older.Module.Path}} {
		rest, isBelow := strings.CutPrefix(importPath+"/", prefixes[0]+"/")
		moved := path.Join(prefixes[1], rest)
		if isBelow && hasGoFiles(filepath.Join(older.Module.Dir, strings.TrimPrefix(moved, older.Module.Path))) {
			return moved
		}
	}
	return importPath
}

// addNewerLocals marks what the newer version's directives leave out of comparisons, as far as it exists. tested is the
// counterpart of its package.
func (m localMarker) addNewerLocals(newer *listing, tested *gosource.Checked) {
	for _, l := range newer.all {
		if !l.IsUsers() {
			continue
		}
		olderPath := newer.olderPath(l.ImportPath, tested.Listed)
		own := ordered.Find(m.Users, func(p *gosource.Checked) bool { return p.ImportPath == olderPath })
		if l.Dir == newer.root.Dir {
			own = cmp.Or(own, tested)
		}
		if own == nil {
			continue
		}

		for _, name := range slices.Concat(l.GoFiles, l.CgoFiles) {
			// The newer version's own build reports its errors.
			text, _ := newer.settings.readFile(filepath.Join(l.Dir, name))
			if !bytes.Contains(bytes.ToLower(text), []byte("lockstep:")) {
				continue
			}
			file, _ := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)

			for _, name := range readLocals(m.directives, own.ImportPath, file) {
				found := m.markLocalName(own, name)
				if rest, isQualified := strings.CutPrefix(name, newer.root.Name+"."); !found && isQualified {
					m.markLocal(tested.Types, rest) // the package may have had another name
				}
			}
		}
	}
}

// readLocals adds the fields that a file marks in place to d, as those of the package pkg. It returns the names in its
// other directives //lockstep:local, and those of its ignored variables.
func readLocals(d *directives, pkg string, file *ast.File) (names []string) {
	fields, variables := documentedFields(pkg, file), documentedValues(file)
	for _, group := range file.Comments {
		for _, c := range group.List {
			switch match := directivePattern.FindStringSubmatch(c.Text); {
			case match == nil:
			case strings.EqualFold(match[1], "ignore"):
				for _, id := range variables[group] {
					names = append(names, id.Name)
				}
			case !strings.EqualFold(match[1], "local"):
			case fields[group] != nil:
				d.local = append(d.local, fields[group]...)
			default:
				names = append(names, withoutRemark(strings.Fields(strings.ReplaceAll(match[2], ",", " ")))...)
			}
		}
	}
	return names
}

// checkIsOlder returns an error if the machine is that of the newer version, which may be nil. The external tests in a
// copy of a package still import the original.
func (in *Inspection) checkIsOlder(newer *listing) error {
	if newer == nil || in.Result == nil || fsutil.IsSameFile(in.Package.Dir, newer.root.Dir) {
		return nil
	}
	if own := in.Source.CheckedOf(in.Result.Type.Obj().Pkg()); own != nil && fsutil.IsSameFile(own.Dir, newer.root.Dir) {
		return in.source.refusal(fmt.Sprintf("it creates a %s of the new version", in.Result.DynamicName()))
	}
	return nil
}
