package metadata

import (
	"bytes"
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// SourceSection is the custom section that holds a Source, in JSON.
const SourceSection = program.PrivateSection + program.GoMetadata + ":source"

// Source identifies the user's code in a module. The module's own hash cannot: each release adds other code to it.
type Source struct {
	// Files is a hash of the files of all packages outside the standard library, and of the linker's variables.
	Files string `json:"files"`
	// Compiled is a hash of the compiled packages, so it also depends on the toolchain. It is the Build of the guest's
	// state.Config, which a module has in its data even if it lacks the section.
	Compiled string `json:"compiled"`
}

// Encode returns the contents of SourceSection.
func (s Source) Encode() string {
	text, _ := json.Marshal(s) // strings always marshal
	return string(text)
}

// ParseSource returns the zero Source for a missing or invalid section.
func ParseSource(section []byte) (s Source) {
	if json.Unmarshal(section, &s) != nil {
		return Source{}
	}
	return s
}

// Matches reports whether a module is known to be a build of s. section is its SourceSection, or nil.
func (s Source) Matches(module, section []byte) bool {
	hasSameFiles := s.Files != "" && s.Files == ParseSource(section).Files
	return hasSameFiles || (s.Compiled != "" && bytes.Contains(module, []byte(s.Compiled)))
}
