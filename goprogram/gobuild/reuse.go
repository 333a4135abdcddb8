package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// lastBuild is the cached result of a package's latest build, with which Reuse skips the whole build. The cache of
// linkCached, by contrast, saves only the linking.
type lastBuild struct {
	Module Module
	// Refusal is the text of Module.NotForClusters, since gob cannot encode the error.
	Refusal string
	// Inputs has the files and directories that the build has depended on.
	Inputs inputs
	// Stamps records the state of Inputs before the build began.
	Stamps filestamp.Stamps
}

// Reuse is like Build, but neither lists nor analyzes a package that is unchanged since its last call. builder must
// identify the code of Lockstep in this process, or be "" if that is unknown.
//
// It also returns the files and directories, outside the standard library, that the build depends on. Some do not
// exist, and would change the build if they did.
func Reuse(ctx context.Context, dir string, o Options, builder string) (_ *Module, paths []string, err error) {
	key, tools := reuseKey(ctx, dir, o, builder)

	var listed inputs
	var listErr error
	list := func() []filestamp.Input {
		listed = inputs{}
		_, listErr = listed.addBuild(ctx, dir, o.Flags)
		listed.addToolchain(tools...)
		return slices.Collect(maps.Keys(listed))
	}

	last := loadLastBuild(o.Cache, key)
	watch := filestamp.Resume(list, last.Stamps)
	if !watch.HasChanged() {
		return &last.Module, last.Inputs.paths(), nil
	}

	watch.Mark()
	m, err := Build(ctx, dir, o)
	if err != nil || listErr != nil {
		return nil, nil, cmp.Or(err, listErr)
	}

	// If an input has changed during the build, the module may belong to neither version of it.
	if key != "" && m.isStorable() && !watch.HasChanged() {
		lastBuild{Module: *m, Inputs: listed, Stamps: watch.Marked()}.store(o.Cache, key)
	}
	return m, listed.paths(), nil
}

// isStorable reports whether a stored copy of m can take its place. The advice for a large raft.FSM needs the loaded
// source, and the warning about a temporary GOCACHE holds only for this build.
func (m *Module) isStorable() bool {
	needsSource := m.explainLargeFSM != nil && len(m.Wasm) > largeModule
	return !needsSource && !slices.Contains(m.Warnings, temporaryCacheWarning)
}

// store writes b in gob, followed by the module's binary. The binary stays outside gob, which would make several copies
// of it.
func (b lastBuild) store(cache *usercache.Cache, key string) {
	wasm := b.Module.Wasm
	b.Module.Wasm = nil
	if refusal := b.Module.NotForClusters; refusal != nil {
		b.Refusal = refusal.Error()
		b.Module.NotForClusters = nil
	}

	var entry bytes.Buffer
	if gob.NewEncoder(&entry).Encode(b) == nil {
		cache.Put(key, append(entry.Bytes(), wasm...))
	}
}

// loadLastBuild returns what store has written, or the zero value.
func loadLastBuild(cache *usercache.Cache, key string) (b lastBuild) {
	entry := bytes.NewBuffer(cache.Get(key)) // gob does not read ahead in an io.ByteReader
	if gob.NewDecoder(entry).Decode(&b) != nil {
		return lastBuild{}
	}

	b.Module.Wasm = entry.Bytes()
	if b.Refusal != "" {
		b.Module.NotForClusters = errors.New(b.Refusal)
	}
	return b
}

// reuseKey returns a hash of all that decides a build besides its files, or "" if the build must not be reused. It also
// returns the paths of the toolchain's programs.
//
// It asks the go command, since a launcher in PATH may choose another toolchain without changing itself.
func reuseKey(ctx context.Context, dir string, o Options, builder string) (key string, tools []string) {
	var env map[string]string
	query := slices.Concat([]string{"env", "-json", "GOVERSION", "GOTOOLDIR", "GOMOD"}, InputVariables)
	here, err := os.Getwd() // warnings have relative paths
	if builder == "" || o.Cache == nil || err != nil || readGoJSON(ctx, dir, &env, query...) != nil {
		return "", nil
	}

	// A -toolexec program may change the compiler's output at any time.
	if tool, _ := parseFlags(slices.Concat(splitQuoted(env["GOFLAGS"]), o.Flags.Args)).last("toolexec"); tool != "" {
		return "", nil
	}

	// Test files are not among the inputs, but a misplaced lockstepFSM in one causes a warning.
	declared, _ := raftfsm.Declarations(dir) // the build reports a directory that cannot be read
	o.Cache = nil
	settings := fmt.Appendf(nil, "%q %q %q %q %#v %v", builder, here, dir, env, o, declared)
	for _, name := range InputVariables { // go env omits those of other platforms
		settings = fmt.Appendf(settings, " %q", os.Getenv(name))
	}

	tools = []string{filepath.Join(env["GOROOT"], "bin", "go")}
	for name := range strings.FieldsSeq("asm compile link") {
		tools = append(tools, filepath.Join(env["GOTOOLDIR"], name))
	}
	return fmt.Sprintf("%x.last", sha256.Sum256(settings)), tools
}
