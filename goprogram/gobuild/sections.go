package gobuild

import (
	"encoding/binary"
	"strings"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// annotator appends to a linked module the custom sections that describe its program. Replicas and tools read them, and
// so need no source.
type annotator struct {
	*gosource.Code
	*diagnostics
	settings   *settings
	classifier *typeClassifier
	// fsm is the raft.FSM that is the program, or nil.
	fsm *raftfsm.Machine
	// fsmSource finds the raft.FSM types that an ordinary package has besides its program.
	fsmSource *raftfsm.Source
}

func newAnnotator(s *source) *annotator {
	return &annotator{Code: s.Code, diagnostics: &s.diagnostics, settings: s.settings, classifier: &s.classifier,
		fsm: s.fsm, fsmSource: s.fsmSource()}
}

// appendAnalysis appends the sections with the results of analyze, and the section that identifies the source. did is
// the Candid interface.
func (a *annotator) appendAnalysis(wasm []byte, p *program, did string, identity metadata.Source) []byte {
	wasm = appendSection(wasm, wasmprogram.PublicSection+"candid:service", did)
	wasm = appendSection(wasm, wasmprogram.PublicSection+Metadata, strings.Join(nonStandardPaths(a.Code), "\n"))
	wasm = appendSection(wasm, wasmprogram.PrivateSection+constantsMetadata, constantsSection(a.Code))
	wasm = appendSection(wasm, wasmprogram.PrivateSection+hints.Metadata, hintsSection(a.classifier, p))
	wasm = appendSection(wasm, metadata.NamesSection, p.names.JSON())
	wasm = appendSection(wasm, metadata.DeclarationsSection,
		metadata.Declarations(userPackagePaths(a.Code), p.upgrades.Config.Dropped, p.upgrades.Config.DroppedIn)+
			metadata.RenameLines(p.upgrades.Renames)+a.acceptLines(p))
	wasm = appendSection(wasm, metadata.RetentionSection, p.upgrades.Retention.Encode())
	wasm = appendSection(wasm, metadata.SourceSection, identity.Encode())
	if a.settings.isSupported() {
		wasm = appendSection(wasm, wasmprogram.ClockReadsSection, codec.OwnClockReads)
	}
	if len(p.leftOut) > 0 {
		wasm = appendSection(wasm, wasmprogram.PrivateSection+leftOutMetadata, strings.Join(p.leftOut, "\n"))
	}
	if names := goValueMethods(a.Code, p); names != nil {
		wasm = appendSection(wasm, wasmprogram.PrivateSection+metadata.GoValuesMetadata, strings.Join(names, "\n"))
	}
	if len(p.periods) > 0 {
		wasm = appendSection(wasm, metadata.PeriodicSection, p.periods.Encode())
	}
	if len(p.commands) > 0 {
		wasm = appendSection(wasm, command.Section, p.commands.Encode())
	}
	return wasm
}

// Metadata names the metadata section that marks a module as a built Go package.
const Metadata = wasmprogram.GoMetadata

// leftOutMetadata names the metadata section that lists the methods that no message can call, for
// workload.Module.LeftOut.
const leftOutMetadata = Metadata + ":left-out"

// nonStandardPaths returns the import paths of the user's packages and of their libraries, without the standard
// library.
func nonStandardPaths(code *gosource.Code) (paths []string) {
	for _, l := range code.All {
		if !l.Standard {
			paths = append(paths, l.ImportPath)
		}
	}
	return paths
}

// appendSection appends a custom section to a module.
func appendSection(wasm []byte, name, contents string) []byte {
	section := append(append(binary.AppendUvarint(nil, uint64(len(name))), name...), contents...)
	return append(binary.AppendUvarint(append(wasm, 0), uint64(len(section))), section...)
}

// maxMetadataBytes limits the total size of the names and contents of a module's "icp:" sections. Package
// canister/program refuses a module with more.
const maxMetadataBytes = 1 << 20

// appendIfRoom is like appendSection, for an optional section. It leaves the section out if the module would otherwise
// exceed maxMetadataBytes.
func appendIfRoom(wasm []byte, name, contents string) []byte {
	size := len(name) + len(contents)
	for name, contents := range gostate.CustomSections(wasm) {
		if strings.HasPrefix(name, "icp:") {
			size += len(name) + len(contents)
		}
	}

	if size > maxMetadataBytes {
		return wasm
	}
	return appendSection(wasm, name, contents)
}
