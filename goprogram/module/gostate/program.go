package gostate

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

var (
	// ErrNotGo is returned for a module that was not built from a Go package.
	ErrNotGo = errors.New("it was not built from a Go package")
	// ErrUnknownLayout is matched by the errors for a Go program whose fields cannot be read reliably.
	ErrUnknownLayout = errors.New("its fields cannot be read")
	// ErrTooLarge is returned if reading would take more than Options.Steps.
	ErrTooLarge = errors.New("the state is too large to read in one step: name a part of it")
)

// Program describes a module that was built from a Go package. It has the facts from the module's custom sections that
// are needed to read its memory.
type Program struct {
	// version is the version of Go that built the module.
	version string
	// packages has the import paths of the module's packages outside the standard library.
	packages []string
	// release has the memory layouts that depend on the version of Go.
	release goversion.Release
	// hash identifies the module within this process. Programs with equal hashes have their types at equal addresses.
	hash uint64

	// own has the import paths of the user's packages. The last is the built package.
	own []string
	// dropped has the names in the //lockstep:drop directives that apply to all packages.
	dropped []string
	// droppedIn has the names in the //lockstep:drop directives that apply to one package, by its import path.
	droppedIn map[string][]string
	// renames has the fields whose tags give a former name.
	renames []metadata.Rename
	// enums has the names of the constants of integer types.
	enums hints.Enums
	// stateVersion is the number of //lockstep:version. It is 1 for a module that does not record it.
	stateVersion int
}

// ReadProgram reads a module, which may be gzipped. It returns ErrNotGo or an ErrUnknownLayout if the module's states
// cannot be read.
func ReadProgram(module []byte) (*Program, error) {
	sections := CustomSections(module)
	packages, isGo := sections[program.PublicSection+program.GoMetadata]
	if !isGo {
		return nil, ErrNotGo
	}

	p := &Program{version: goVersion(sections["producers"]), packages: strings.Fields(string(packages))}
	p.hash = maphash.Bytes(moduleSeed, module)
	p.own, p.dropped = metadata.ParseDeclarations(sections[metadata.DeclarationsSection])
	p.droppedIn = metadata.ParseDroppedIn(sections[metadata.DeclarationsSection])
	p.renames = metadata.ParseRenames(sections[metadata.DeclarationsSection])
	p.stateVersion = max(metadata.ParseRetention(sections[metadata.RetentionSection]).Version, 1)
	p.enums = hints.SectionOf(sections).Enums

	release, supported := goversion.Lookup(p.version)
	switch {
	case p.version == "":
		return nil, fmt.Errorf("%w: the module does not say which version of Go built it", ErrUnknownLayout)
	case !supported:
		return nil, fmt.Errorf("%w: it was built with %s, and this release knows the layouts of %s", ErrUnknownLayout,
			printable(p.version), goversion.Range())
	}
	p.release = release
	return p, nil
}

var moduleSeed = maphash.MakeSeed()

// HasDeclarations reports whether the module says which losses it accepts. Modules of release 0.5.0 and earlier do not.
func (p *Program) HasDeclarations() bool { return p.own != nil }

// maxModule bounds a decompressed module, in bytes.
const maxModule = 1 << 30

// gunzip decompresses a module, or returns it as it is if it is not gzipped.
func gunzip(module []byte) []byte {
	compressed, err := gzip.NewReader(bytes.NewReader(module))
	if err != nil {
		return module
	}
	module, _ = io.ReadAll(io.LimitReader(compressed, maxModule)) // a truncated module lacks its sections
	return module
}

// CustomSections returns a module's custom sections by name, as far as it is well formed. It may be gzipped.
func CustomSections(module []byte) map[string][]byte {
	const header = "\x00asm\x01\x00\x00\x00"
	sections := map[string][]byte{}
	rest, ok := bytes.CutPrefix(gunzip(module), []byte(header))
	for ok && len(rest) > 0 {
		id := rest[0]
		var section []byte
		section, rest, ok = cutSized(rest[1:])
		if name, contents, named := cutSized(section); ok && id == 0 && named {
			sections[string(name)] = contents
		}
	}
	return sections
}

// FSMOf describes the raft.FSM from which a module was built. It returns nil for any other module.
func FSMOf(module []byte) *metadata.FSM {
	return metadata.ParseFSM(CustomSections(module)[metadata.FSMSection])
}

// DoubtfulGetters returns the getters of a raft.FSM that clients can call, but that generated calls leave out. They
// write or use local data, so their replies may differ between correct replicas. Only stored modules of 0.11.0 or
// earlier have any.
func DoubtfulGetters(module []byte) []string {
	sections := CustomSections(module)
	machine := metadata.ParseFSM(sections[metadata.FSMSection])
	if machine == nil {
		return nil
	}
	withheld := strings.Fields(string(sections[program.PrivateSection+metadata.PairMetadata]))
	return slices.DeleteFunc(withheld, func(export string) bool { return !slices.Contains(machine.Getters, export) })
}

// cutSized splits b after a varint length and that many bytes, and returns those bytes as sized.
func cutSized(b []byte) (sized, rest []byte, ok bool) {
	n, width := binary.Uvarint(b)
	if width <= 0 || n > uint64(len(b)-width) {
		return nil, nil, false
	}
	return b[width:][:n], b[width:][n:], true
}

// goVersion returns the version of the language Go in a producers section, or "".
func goVersion(producers []byte) string {
	_, after, found := bytes.Cut(producers, []byte("\x08language\x01\x02Go"))
	if !found {
		return ""
	}
	text, _, _ := cutSized(after)
	return string(text)
}

// printable returns a name from the module, quoted if a terminal would not show it as it is.
func printable(name string) string {
	if quoted := strconv.Quote(name); strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`) != name {
		return quoted
	}
	return name
}
