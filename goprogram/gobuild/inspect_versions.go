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

// To test an upgrade, Inspect analyzes an old version of a machine. This file relates that version to the newer one, of
// which it reads only syntax: it maps import paths, and applies the newer //lockstep:local directives.

// listing is a version of a package, as go list shows it for the host.
type listing struct {
	// settings are those of the go commands for this version.
	settings *settings
	// all has the packages of the test binary, dependencies first.
	all []*gosource.Listed
	// root is the package itself.
	root *gosource.Listed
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

// hasDir reports whether dir is the directory of a package in l.
func (l *listing) hasDir(dir string) bool {
	return slices.ContainsFunc(l.all, func(p *gosource.Listed) bool { return p.Dir == dir })
}

// olderPath maps an import path of the newer version l to the older version, whose counterpart of l.root is older. It
// returns importPath itself if the older module has no such package.
func (l *listing) olderPath(importPath string, older *gosource.Listed) string {
	if importPath == l.root.ImportPath+"_test" {
		return older.ImportPath + "_test"
	}

	// The paths of the two roots lose their common ending, and the prefixes that remain are exchanged. With m/app/fsm
	// and m/old/fsm, m/app/store is m/old/store. With m/v2/fsm and m/fsm, m/v2/store is m/store.
	from, to := l.root.ImportPath, older.ImportPath
	for from != to && path.Base(from) == path.Base(to) && from != l.root.Module.Path && to != older.Module.Path {
		from, to = path.Dir(from), path.Dir(to)
	}

	// A package outside that prefix keeps its place in the module.
	for _, prefixes := range [][2]string{{from, to}, {l.root.Module.Path, older.Module.Path}} {
		rest, isBelow := strings.CutPrefix(importPath+"/", prefixes[0]+"/")
		moved := path.Join(prefixes[1], rest)
		if isBelow && hasGoFiles(filepath.Join(older.Module.Dir, strings.TrimPrefix(moved, older.Module.Path))) {
			return moved
		}
	}
	return importPath
}

// addNewerLocals applies the directives by which the newer version leaves state out of comparisons, as far as the older
// version has those declarations. tested is the older counterpart of newer.root.
func (m localMarker) addNewerLocals(newer *listing, tested *gosource.Checked) {
	for _, l := range newer.all {
		if !l.IsUsers() {
			continue
		}
		olderPath := newer.olderPath(l.ImportPath, tested.Listed)
		own := ordered.Find(m.UserPackages, func(p *gosource.Checked) bool { return p.ImportPath == olderPath })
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
			file, _ := parser.ParseFile(token.NewFileSet(), name, text,
				parser.ParseComments|parser.SkipObjectResolution)

			for _, name := range readLocals(m.directives, own.ImportPath, file) {
				found := m.markLocalName(own, name)
				if rest, isQualified := strings.CutPrefix(name, newer.root.Name+"."); !found && isQualified {
					m.markLocal(tested.Types, rest) // the package may have had another name
				}
			}
		}
	}
}

// readLocals adds to d the fields that have a //lockstep:local on their own declaration in file, as fields of the
// package pkg. It returns the names that still have to be resolved: the arguments of the other //lockstep:local
// directives, and the variables under //lockstep:ignore.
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
				names = append(names, withoutTrailingComment(strings.Fields(strings.ReplaceAll(match[2], ",", " ")))...)
			}
		}
	}
	return names
}

// checkIsOlder returns an error if the machine's type belongs to the newer version. That happens in a copy of a
// package, whose external tests still import the original. newer may be nil.
func (in *Inspection) checkIsOlder(newer *listing) error {
	if newer == nil || in.Result == nil || fsutil.IsSameFile(in.Package.Dir, newer.root.Dir) {
		return nil
	}
	own := in.Source.CheckedOf(in.Result.Type.Obj().Pkg())
	if own != nil && fsutil.IsSameFile(own.Dir, newer.root.Dir) {
		return in.source.inspectionError(fmt.Sprintf("it creates a %s of the new version", in.Result.DynamicName()))
	}
	return nil
}
