package gobuild

import (
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/stub"
)

// A patched package does not run the files that only the host has, and so loses their imports. This file refuses the
// patch if the initialization of such an import could have had an effect, as when a driver registers itself.

// selfRegistering lists the standard packages whose initialization changes the behavior of others.
var selfRegistering = strings.Fields(`crypto/md5 crypto/sha1 crypto/sha256 crypto/sha3 crypto/sha512 expvar
	image/gif image/jpeg image/png net/http/pprof time/tzdata`)

// omittedImports checks the packages that a patched package imports only on the host.
type omittedImports struct {
	*patcher
	// host has the packages of the patched package's build for the host, by import path.
	host map[string]*gosource.Listed
	// safe has the import paths that need no check: packages that are initialized before the patched one on wasip1 too,
	// and packages that have been checked.
	safe map[string]bool
}

// checkHostImports returns an error if one of the hostFiles of l imports a package whose initialization may have an
// effect that the patched copy would lack. host lists l and its dependencies for the host.
func (p *patcher) checkHostImports(l *gosource.Listed, host []*gosource.Listed, hostFiles map[string][]byte) error {
	o := omittedImports{patcher: p, host: map[string]*gosource.Listed{}, safe: map[string]bool{l.ImportPath: true}}
	for _, other := range host {
		o.host[other.ImportPath] = other
	}

	// All direct and indirect imports of l on wasip1 are safe.
	for _, other := range slices.Backward(p.all) { // importers come first
		if o.safe[other.ImportPath] {
			for _, path := range other.Imports {
				o.safe[path] = true
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(hostFiles)) {
		file, err := parser.ParseFile(token.NewFileSet(), name, hostFiles[name], parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range file.Imports {
			path, _ := strconv.Unquote(spec.Path.Value) // it has been parsed
			if err := o.check(path); err != nil {
				return fmt.Errorf("wasip1 leaves out %s, which %w", name, err)
			}
		}
	}
	return nil
}

// check returns an error if the initialization of a package or of its dependencies may have an effect.
func (o omittedImports) check(path string) error {
	l := o.host[path]
	if l == nil || o.safe[path] { // "C" is not listed
		return nil
	}
	o.safe[path] = true

	switch {
	case !l.Standard:
		files, err := o.readFiles(l.Dir, slices.Concat(l.GoFiles, l.CgoFiles))
		if err == nil {
			err = stub.CheckOmitted(files, nil)
		}
		if err != nil {
			return fmt.Errorf("imports %s, where %w", path, err)
		}
	case o.find(path) != nil: // the patched copy keeps such an import
		return nil
	case slices.Contains(selfRegistering, path):
		return fmt.Errorf("imports %s, which registers itself at initialization", path)
	}

	for _, next := range l.Imports {
		if err := o.check(next); err != nil {
			return fmt.Errorf("imports %s, which %w", path, err)
		}
	}
	return nil
}
