package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/version"
	"maps"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/borrow"
)

// Borrowing says whether the lockstepFSM of a newer version takes the place of a package's test files. The test of an
// upgrade must create the machine of an old version, whose tests may have no lockstepFSM that works.
type Borrowing int

const (
	// NoBorrowing uses the package's own test files.
	NoBorrowing Borrowing = iota
	// WithNewerHelpers borrows the function together with the newer version's test helpers.
	WithNewerHelpers
	// WithOlderHelpers borrows the function, and prefers the helpers with the same names in the package's own tests.
	WithOlderHelpers
)

// ErrNothingToBorrow means that the newer version has no lockstepFSM, or that there is no older helper to use.
var ErrNothingToBorrow = errors.New("there is no " + raftfsm.Function + " to borrow")

// borrowed describes the files that an overlay has taken from a newer version.
type borrowed struct {
	// older is the package as it is without the borrowed files.
	older *listing
	// files has the borrowed files, by their paths in the older package.
	files overlay
	// olderHelpers is Inspection.OlderHelpers.
	olderHelpers []string
}

// withBorrowed returns a context in which the package in dir has the borrowed files, as if they were in the user's
// overlay.
func withBorrowed(ctx context.Context, dir string, newer *listing, o InspectOptions) (context.Context, error) {
	if len(newer.settings.declarations(newer.root.Dir)) == 0 {
		return nil, ErrNothingToBorrow
	}
	older, err := listVersion(ctx, dir)
	if err != nil {
		return nil, err
	}
	b, err := borrowFunction(newer, older, o.Borrow)
	if err != nil {
		return nil, err
	}

	// The overlay hides all test files of the package, and then adds the borrowed ones.
	s := *settingsOf(ctx)
	replaced := maps.Collect(maps.All(s.replaced))
	for _, path := range TestFiles(older.root.Dir) {
		replaced[path] = ""
	}
	list := filepath.Join(o.Scratch, borrowedOverlay)
	if err := b.files.write(list, replaced); err != nil {
		return nil, err
	}
	s.borrowed = b
	s.args = append(slices.Clone(s.args), "-overlay="+list)
	return context.WithValue(ctx, settingsKey{}, &s), s.readOverlay(list, dir)
}

// borrowedOverlay is the name of the overlay's file in InspectOptions.Scratch.
const borrowedOverlay = "borrowed.overlay"

// borrowFunction cuts lockstepFSM and its helpers out of newer, as files for older.
func borrowFunction(newer, older *listing, how Borrowing) (*borrowed, error) {
	r := borrow.Request{Function: raftfsm.Function, OlderHelpers: how == WithOlderHelpers,
		Newer: newer.borrowVersion(older.root), Older: older.borrowVersion(older.root)}

	// The borrowed files keep the language version of the newer go.mod, if that is higher and the toolchain knows it.
	language := version.Lang("go" + newer.root.Module.GoVersion)
	isRaised := version.Compare(language, "go"+older.root.Module.GoVersion) > 0
	if isRaised && version.Compare(language, older.settings.goVersion) <= 0 {
		r.Language = language
	}

	// A file that only the tag lockstep selects is no production code, so its declarations may be borrowed too.
	untagged := newer.settings.buildContext(runtime.GOOS, runtime.GOARCH)
	untagged.BuildTags = slices.DeleteFunc(untagged.BuildTags, func(tag string) bool { return tag == raftfsm.Tag })
	for i, f := range r.Newer.Files {
		if matches, err := untagged.MatchFile(newer.root.Dir, f.Name); err == nil && !matches {
			r.Newer.Files[i].IsHelper = true
		}
	}

	cut := borrow.Cut(r)
	if len(cut.Files) == 0 || (r.OlderHelpers && cut.OlderHelpers == nil) {
		return nil, ErrNothingToBorrow
	}
	b := &borrowed{older: older, files: overlay{}, olderHelpers: cut.OlderHelpers}
	for name, text := range cut.Files {
		b.files[filepath.Join(older.root.Dir, name)] = text
	}

	// The older package may have a lockstepFSM outside its tests, which has not worked. It loses its name to the
	// borrowed function.
	own := []byte("func " + raftfsm.Function + "(")
	for _, f := range r.Older.Files {
		if !f.IsHelper && bytes.Contains(f.Text, own) {
			b.files[filepath.Join(older.root.Dir, f.Name)] = bytes.ReplaceAll(f.Text, own, []byte("func _("))
		}
	}
	return b, nil
}

// borrowVersion returns the files of l.root and of its tests, with their imports mapped to the module of older.
func (l *listing) borrowVersion(older *gosource.Listed) borrow.Version {
	names := map[string]string{}
	v := borrow.Version{Package: l.root.Name, Import: func(importPath string) (string, string) {
		return cmp.Or(names[importPath], path.Base(importPath)), l.olderPath(importPath, older)
	}}

	for _, p := range l.all {
		names[p.ImportPath] = p.Name
		if p.Dir != l.root.Dir {
			continue
		}
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
			text, _ := l.settings.readFile(filepath.Join(p.Dir, name)) // the compiler reports what is then missing
			v.Files = append(v.Files,
				borrow.File{Name: name, Text: text, IsHelper: strings.HasSuffix(name, "_test.go")})
		}
	}
	return v
}

// has reports whether the file at path is borrowed. b may be nil.
func (b *borrowed) has(path string) bool { return b != nil && b.files[path] != nil }

// checkBorrowed returns an error if the borrowed function creates a machine of the newer version. The newer version
// would then be compared with itself, and always pass.
func (in *Inspection) checkBorrowed(newer *listing) error {
	b := in.source.settings.borrowed
	for _, m := range in.Appliers {
		dir := in.Source.PackageAt(m.Apply.Pos()).Dir
		if in.Source.IsTest(m.Apply.Pos()) || (newer.hasDir(dir) && !b.older.hasDir(dir)) {
			return in.source.inspectionError(
				fmt.Sprintf("it creates a %s, whose Apply is not the old version's", m.DynamicName()))
		}
	}
	in.OlderHelpers = b.olderHelpers
	return nil
}
