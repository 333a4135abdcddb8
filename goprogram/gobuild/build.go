package gobuild

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// Options are the settings of a build. The zero value builds silently.
type Options struct {
	// Cache keeps the module for later builds of the same source. It may be nil.
	Cache *usercache.Cache
	// Cover instruments the user's packages for line coverage. The module then uses more fuel.
	Cover bool
	// Twins lets a search vary map order, random numbers and the clock, and reach the program's own snapshots. Such a
	// module is not for replicas.
	Twins bool
	// NoJSON leaves out calls in JSON if none could differ from a call in Candid. The module then compiles faster.
	NoJSON bool
	// GivenJSON says that the user's own arguments may be in JSON. It overrides NoJSON, except for a raft.FSM.
	GivenJSON bool
	// Flags select the program, together with GOFLAGS.
	Flags Flags
}

// Module is a built package.
type Module struct {
	// Wasm is the module's binary. It contains the Candid interface.
	Wasm []byte
	// Warnings name what the package uses although it does not work in a replica, each as "FILE:LINE: text".
	Warnings []string
	// Source has the user's files that contain statements, if Options.Cover is set.
	Source []File
	// HasPair is set if an ordinary package has its own Snapshot and Restore.
	HasPair bool
	// NotForClusters says why the package must not be installed on a cluster, or is nil. A search can still run it.
	NotForClusters error

	// explainLargeFSM completes the refusal of a raft.FSM's module for its size. It is nil for any other module.
	explainLargeFSM func(refusal error) error
}

// IsPackage reports whether path, given as a module, stands for a Go package: it is a directory.
func IsPackage(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Build builds the Go package in dir.
func Build(ctx context.Context, dir string, o Options) (*Module, error) {
	var m *Module
	temporary, err := withGoCache(ctx, func(ctx context.Context) error {
		return withSettings(ctx, dir, o.Flags, func(ctx context.Context) (err error) {
			if m, err = build(ctx, dir, o); err != nil && ctx.Err() == nil {
				err = explainFailure(ctx, dir, err)
			}
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("build %s: %w", dir, err)
	}

	if temporary {
		m.Warnings = append(m.Warnings, temporaryCacheWarning)
	}
	return m, nil
}

func build(ctx context.Context, dir string, o Options) (*Module, error) {
	if err := precheck(ctx, dir, o); err != nil {
		return nil, err
	}
	s, err := loadProgram(ctx, dir, o.Flags.PreferFSM)
	if err != nil {
		return nil, err
	}
	s.renameMain()
	p, did, err := s.analyze()
	if err != nil {
		return nil, err
	}

	d, err := candid.Parse(did)
	if err != nil {
		return nil, fmt.Errorf("its Candid interface is invalid: %w", err)
	}

	files, err := s.generate(p, d)
	if err != nil {
		return nil, err
	}

	table := s.jsonTable(p)
	getsJSON := metadata.NewTakesJSON(did) || (o.GivenJSON && s.fsm == nil)
	takesJSON := !o.NoJSON || getsJSON || table != nil || p.hasJSONValues
	if takesJSON {
		s.addJSON(files, p)
	} else {
		s.addJSONDraws(files)
	}
	if o.Twins {
		s.addTwins(files, p)
	}

	identity := metadata.Source{Compiled: p.upgrades.Config.Build}
	if identity.Files, err = s.hashFiles(); err != nil {
		return nil, err
	}

	// Coverage is optional, so a package that cannot be instrumented is still built.
	m, err := s.linkCached(ctx, files, o)
	if err != nil && o.Cover {
		s.warnings = append(s.warnings, dir+": there is no line coverage: "+err.Error())
		m, err = s.linkCached(ctx, files, Options{Cache: o.Cache})
	}
	if err != nil {
		return nil, err
	}

	// The sections come from the analysis, which runs every time, so they are not part of the cached module.
	wasm := appendSection(m.Wasm, wasmprogram.PublicSection+"candid:service", did)
	wasm = appendSection(wasm, wasmprogram.PublicSection+Metadata, strings.Join(s.userPaths(), "\n"))
	wasm = appendSection(wasm, wasmprogram.PrivateSection+constantsMetadata, s.constantsSection())
	wasm = appendSection(wasm, wasmprogram.PrivateSection+hints.Metadata, s.hints(p))
	wasm = appendSection(wasm, metadata.NamesSection, p.names.JSON())
	wasm = appendSection(wasm, metadata.DeclarationsSection,
		metadata.Declarations(s.ownPaths(), p.upgrades.Config.Dropped, p.upgrades.Config.DroppedIn)+
			metadata.RenameLines(p.upgrades.Renames)+s.defectLines(p))
	wasm = appendSection(wasm, metadata.RetentionSection, p.upgrades.Retention.Encode())
	wasm = appendSection(wasm, metadata.SourceSection, identity.Encode())
	if s.settings.isSupported() {
		wasm = appendSection(wasm, wasmprogram.ClockReadsSection, codec.OwnClockReads)
	}
	if len(p.leftOut) > 0 {
		wasm = appendSection(wasm, wasmprogram.PrivateSection+leftOutMetadata, strings.Join(p.leftOut, "\n"))
	}
	if names := s.goValueMethods(p); names != nil {
		wasm = appendSection(wasm, wasmprogram.PrivateSection+metadata.GoValuesMetadata, strings.Join(names, "\n"))
	}
	if len(p.periods) > 0 {
		wasm = appendSection(wasm, metadata.PeriodicSection, p.periods.Encode())
	}
	if len(p.commands) > 0 {
		wasm = appendSection(wasm, command.Section, p.commands.Encode())
	}
	if table != nil {
		wasm = appendSection(wasm, clientjson.Section, table.Encode())
	}
	wasm = s.appendPair(wasm, p)
	if s.fsm != nil {
		wasm = appendSection(wasm, metadata.FSMSection, s.describeFSM(p).Encode())
		wasm = s.appendDispatch(wasm, m.Source)
		m.Source = s.coverableByFSM(p, m.Source)
		s.warnOfLargeFSM(len(wasm))
	}
	if o.Twins {
		wasm = s.finishTwins(wasm, p)
	}
	if takesJSON && s.fsm == nil { // the clients of a raft.FSM are those of its own Raft
		wasm = appendIfRoom(wasm, contract.Section, s.contractSection(p))
	}
	if s.effects.Failure != nil {
		s.warnings = append(s.warnings, fmt.Sprintf("%s: the effects of its code are unknown (%v), so some warnings are "+
			"missing, and an upgrade may be refused for a table that is filled lazily", dir, s.effects.Failure))
	}
	if misplaced := s.settings.declarations(dir).misplaced(); misplaced != "" {
		s.warnings = append(s.warnings, misplaced)
	}

	built := &Module{Wasm: wasm, Warnings: s.warnings, Source: m.Source, HasPair: s.fsm == nil && p.pair.snapshot != nil}
	if refusal := s.timerRefusal(p); refusal != nil {
		built.NotForClusters = fmt.Errorf("build %s: %w", dir, refusal)
	}
	if s.fsm != nil {
		built.explainLargeFSM = func(refusal error) error { return s.explainLargeFSM(dir, refusal) }
	}
	markBuilt(ctx, dir, o)
	return built, nil
}

// Metadata names the metadata section that marks a module as a built Go package.
const Metadata = wasmprogram.GoMetadata

// leftOutMetadata names the metadata section that lists the methods that no message can call, for
// workload.Module.LeftOut.
const leftOutMetadata = Metadata + ":left-out"

func (s *source) userPaths() (paths []string) {
	for _, l := range s.All {
		if !l.Standard {
			paths = append(paths, l.ImportPath)
		}
	}
	return paths
}

// analyze returns the package's program and its Candid interface, or all refusals.
func (s *source) analyze() (p *program, did string, err error) {
	var analysis *upgrade.Analysis
	p = s.findProgram()
	if p != nil {
		did = s.describe(p)
		s.findPeriods(p)
		s.lint(p)
		if s.fsm != nil { // the remaining warnings are about upgrades, which its own Raft does with snapshots
			defer func(kept []string) { s.warnings = kept }(s.warnings)
		}
		analysis = s.checkState(p)
		s.findCommands(p)
	}

	if len(s.refusals) > 0 {
		return nil, "", errors.New("the package cannot run in a replica:\n" + strings.Join(s.refusals, "\n"))
	}
	p.upgrades, err = analysis.Finish()
	return p, did, err
}

// linkFlags returns the flags of go build. -ldflags replaces those of GOFLAGS, of which it keeps only -X.
// -checklinkname=0 admits the references of package guest to the runtime, and of the main package to libraries.
func linkFlags(s *settings) []string {
	ldflags := append([]string{"-ldflags=-buildid=", "-checklinkname=0"}, s.variables...)
	return []string{"-buildmode=c-shared", strings.Join(ldflags, " ")}
}

// link compiles the generated files and links the module. scratch is a directory for its files.
func (s *source) link(ctx context.Context, files overlay, scratch string) ([]byte, error) {
	files, err := s.withRenamedMain(files)
	if err != nil {
		return nil, err
	}

	list, out := filepath.Join(scratch, "overlay.json"), filepath.Join(scratch, "module.wasm")
	if err := s.settings.writeOverlay(list, files); err != nil {
		return nil, err
	}

	// Under -mod=mod, a generated import would remove an "// indirect", and fail if a patch has overlaid go.mod.
	args := linkFlags(s.settings)
	if s.settings.updatesGoMod {
		args = append(args, "-mod=readonly")
	}
	args = append(args, "-overlay", list, "-o", out, "./"+mainDir)
	if _, err := goCommand(ctx, s.Root.Dir, "build", args...); err != nil {
		return nil, err
	}

	wasm, err := os.ReadFile(out)
	if err != nil {
		return nil, err
	}
	return withProgramName(wasm), nil
}

// write writes the file for the flag -overlay at path, and the contents beside it. base has the user's own
// replacements, which o overrides.
func (o overlay) write(path string, base map[string]string) error {
	replace := map[string]string{}
	for name, contents := range o {
		replace[name] = fmt.Sprintf("%s.%d.%s", path, len(replace), filepath.Base(name))
		if err := os.WriteFile(replace[name], contents, 0o600); err != nil {
			return err
		}
	}
	for name, replacement := range base {
		if _, overridden := o[name]; !overridden {
			replace[name] = replacement
		}
	}

	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, list, 0o600)
}

// appendSection appends a custom section to a module.
func appendSection(wasm []byte, name, contents string) []byte {
	section := append(append(binary.AppendUvarint(nil, uint64(len(name))), name...), contents...)
	return append(binary.AppendUvarint(append(wasm, 0), uint64(len(section))), section...)
}

// maxMetadataBytes is the limit of package program on the names and contents of a module's icp: sections.
const maxMetadataBytes = 1 << 20

// appendIfRoom is appendSection for a section that a module can do without, and that must not get it refused.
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
