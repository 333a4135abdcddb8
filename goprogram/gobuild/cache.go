package gobuild

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// linkCached is like linkWith, but takes the module from o.Cache if none of its inputs has changed.
func (l *linker) linkCached(ctx context.Context, files overlay, o Options) (m Module, err error) {
	if o.Cache == nil {
		return l.linkWith(ctx, files, o)
	}

	key, err := l.linkKey(ctx, files, o)
	if err != nil {
		return m, err
	}

	// A missing entry fails to decode, like a corrupt one.
	if gob.NewDecoder(bytes.NewReader(o.Cache.Get(key))).Decode(&m) == nil {
		return m, nil
	}

	if m, err = l.linkWith(ctx, files, o); err != nil {
		return m, err
	}

	// A file that was edited since go list ran would put the new program under the key of the old one. So the packages
	// are listed again, and the module is stored only if the key is still the same.
	if now, err := list(ctx, l.Root.Dir); err == nil {
		var entry bytes.Buffer
		current := &linker{Code: &gosource.Code{All: now, Root: l.Root}, settings: l.settings}
		same, _ := current.linkKey(ctx, files, o)
		if same == key && gob.NewEncoder(&entry).Encode(m) == nil {
			o.Cache.Put(key, entry.Bytes())
		}
	}
	return m, nil
}

// linkWith links the module, instrumented if o.Cover is set.
func (l *linker) linkWith(ctx context.Context, files overlay, o Options) (m Module, err error) {
	err = withScratch("lockstep-build-", func(scratch string) (err error) {
		if o.Cover {
			// If coverage fails, the caller links the original overlay.
			files = maps.Clone(files)
			if m.Source, err = l.cover(ctx, files, scratch); err != nil {
				return err
			}
		}
		m.Wasm, err = l.link(ctx, files, scratch)
		return err
	})
	return m, err
}

// cacheVersion must change whenever linkWith's result changes for the same inputs.
const cacheVersion = 2

// linkKey returns a hash of the inputs of linkWith. A package's build ID covers its files, its module's version, the
// compiler and its flags. The main package also depends on the GODEBUG defaults of go.mod or go.work.
//
// Modules are built with -trimpath, so the key has no path of the checkout, and a fresh clone finds the module too.
func (l *linker) linkKey(ctx context.Context, files overlay, o Options) (string, error) {
	cmd := newTargetCommand(ctx, l.Root.Dir, "env", "GOMOD", "GOWORK", "GOVERSION", "GOROOT", "GOFLAGS",
		"GOEXPERIMENT", "GOFIPS140", "GOWASM")
	settings, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}

	goMod, rest, _ := strings.Cut(string(settings), "\n")
	goWork, rest, _ := strings.Cut(rest, "\n")

	h := sha256.New()
	fmt.Fprintf(h, "%d %t %q %q %q\n", cacheVersion, o.Cover, linkFlags(l.settings), o.Flags.Args, rest)
	for _, path := range []string{l.settings.modfile, goMod, goWork} {
		text, _ := l.settings.readFile(path) // GOWORK may be "" or "off"
		fmt.Fprintf(h, "%q\n", text)
	}
	for _, listed := range l.All {
		fmt.Fprintln(h, listed.ImportPath, listed.BuildID)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		place := name
		if relative, err := filepath.Rel(l.Root.Dir, name); err == nil {
			place = relative
		}
		fmt.Fprintf(h, "%q %x\n", place, sha256.Sum256(files[name]))
	}
	return fmt.Sprintf("%x.built", h.Sum(nil)), nil
}
