package goversion

import (
	"go/version"
	"slices"
	"strings"
)

// Release describes a supported minor version of Go, such as go1.26.
type Release struct {
	// Toolchain is the patch release that the tests run with, as GOTOOLCHAIN names it.
	Toolchain string
	// TypesEnd is the word of a runtime.moduledata that points to the end of the type descriptors.
	TypesEnd uint64
	// ReadOnly is the word that points to the start of the other read-only data, which may lie before the types.
	ReadOnly uint64
	// MapWords is the number of words that an abi.MapType adds to an abi.Type.
	MapWords uint64
	// OldCollector is the GOEXPERIMENT that selects the collector of Go 1.25, or "" if none is needed or exists. The
	// newer one keeps its mark bits among the objects, so each cycle dirties the heap's own pages.
	OldCollector string
}

// Supported lists the versions whose modules can be read, oldest first and without gaps. Only the last one builds
// modules.
var Supported = []Release{
	{Toolchain: "go1.24.0", TypesEnd: 38, ReadOnly: 39, MapWords: 8},
	{Toolchain: "go1.25.0", TypesEnd: 38, ReadOnly: 39, MapWords: 8},
	{Toolchain: "go1.26.8", TypesEnd: 38, ReadOnly: 39, MapWords: 8},
	{Toolchain: "go1.27.5", TypesEnd: 39, ReadOnly: 42, MapWords: 11, OldCollector: "nogreenteagc"},
}

// Minor returns the minor version, such as go1.26, in a text of runtime.Version or of go env GOVERSION. Such a text
// may name experiments, or a build between releases. Minor returns "" if it has no version.
func Minor(text string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(text, "devel "), " ")
	return version.Lang(name)
}

// Lookup returns the row for a text that Minor takes, and whether there is one.
func Lookup(text string) (Release, bool) {
	i := slices.IndexFunc(Supported, func(r Release) bool { return Minor(r.Toolchain) == Minor(text) })
	if i < 0 {
		return Release{}, false
	}
	return Supported[i], true
}

// Newest returns the last row of Supported.
func Newest() Release { return Supported[len(Supported)-1] }

// Required returns the version that builds modules as a text, such as "Go 1.27".
func Required() string { return "Go " + Newest().number() }

// Range returns the supported versions as a text, such as "Go 1.24 to 1.27".
func Range() string { return "Go " + Supported[0].number() + " to " + Newest().number() }

func (r Release) number() string { return strings.TrimPrefix(Minor(r.Toolchain), "go") }
