package gobuild

import (
	"context"
	"fmt"
	"os"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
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
	// NoJSON leaves out the support for calls in JSON, if no such call could behave differently from one in Candid. The
	// module then compiles faster.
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
	// Warnings name the uses of features that do not work in a replica, each as "FILE:LINE: text".
	Warnings []string
	// Source has the user's files that contain statements, if Options.Cover is set.
	Source []File
	// HasPair is set if an ordinary package has its own Snapshot and Restore.
	HasPair bool
	// NotForClusters says why the package must not be installed on a cluster, or is nil. A search can still run it.
	NotForClusters error

	// explainLargeFSM adds advice to the error with which a replica refuses the module as too large. It is nil unless
	// the program is a raft.FSM.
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

// build is Build with the settings in ctx. It loads and analyzes the package, generates the main package, links the
// module, and appends the sections that describe it.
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

	g := newGenerator(s)
	if err := g.generate(p, d); err != nil {
		return nil, err
	}

	// Options.NoJSON is only a request: the module keeps its support for JSON wherever a call may need it.
	var table *clientjson.Table
	if s.fsm == nil { // the clients of a raft.FSM call its own server
		table = jsonTable(s.Code, p)
	}
	getsJSON := metadata.NewTakesJSON(did) || (o.GivenJSON && s.fsm == nil)
	takesJSON := !o.NoJSON || getsJSON || table != nil || p.hasJSONValues
	if takesJSON {
		g.addJSON(p)
	} else {
		g.addRandomAlignment()
	}
	if o.Twins {
		g.addTwins(p)
	}

	identity := metadata.Source{Compiled: p.upgrades.Config.Build}
	if identity.Files, err = hashFiles(s.All, s.settings); err != nil {
		return nil, err
	}

	// Coverage is optional, so a package that cannot be instrumented is still built.
	m, err := newLinker(s).linkCached(ctx, g.files, o)
	if err != nil && o.Cover {
		s.warnings = append(s.warnings, dir+": there is no line coverage: "+err.Error())
		m, err = newLinker(s).linkCached(ctx, g.files, Options{Cache: o.Cache})
	}
	if err != nil {
		return nil, err
	}

	// The sections come from the analysis, which runs every time, so they are not part of the cached module.
	a := newAnnotator(s)
	wasm := a.appendAnalysis(m.Wasm, p, did, identity)
	if table != nil {
		wasm = appendSection(wasm, clientjson.Section, table.Encode())
	}
	wasm = a.appendExcludedMethods(wasm, p)
	if s.fsm != nil {
		wasm = appendSection(wasm, metadata.FSMSection, s.describeFSM(p).Encode())
		coverage := &fsmCoverage{Source: s.fsmSource(), fsm: s.fsm, files: m.Source}
		wasm = coverage.appendDispatch(wasm)
		m.Source = coverage.reachableBlocks(p)
		s.warnOfLargeFSM(len(wasm))
	}
	if o.Twins {
		wasm = a.finishTwins(wasm, p)
	}
	if takesJSON && s.fsm == nil { // the clients of a raft.FSM call its own server
		wasm = appendIfRoom(wasm, contract.Section, contractSection(s.Code, p))
	}

	if s.effects.Failure != nil {
		s.warnings = append(s.warnings, fmt.Sprintf(
			"%s: the effects of its code are unknown (%v), so some warnings are "+
				"missing, and an upgrade may be refused for a table that is filled lazily", dir, s.effects.Failure))
	}
	if misplaced := s.settings.declarations(dir).misplaced(); misplaced != "" {
		s.warnings = append(s.warnings, misplaced)
	}

	built := &Module{Wasm: wasm, Warnings: s.warnings, Source: m.Source,
		HasPair: s.fsm == nil && p.pair.snapshot != nil}
	if s.fsm != nil {
		// Its timers are not refused: they fire behind its own Raft, and twins judge them.
		built.explainLargeFSM = func(refusal error) error { return s.explainLargeFSM(dir, refusal) }
	} else if refusal := timerRefusal(s.Code, p); refusal != nil {
		built.NotForClusters = fmt.Errorf("build %s: %w", dir, refusal)
	}
	markBuilt(ctx, dir, o)
	return built, nil
}
