package gobuild

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// linker compiles the user's packages with the generated files, and links them as a module. It may instrument them for
// coverage first (cover.go), or take the module from a cache (cache.go).
type linker struct {
	*gosource.Code
	settings *settings
	// isFSM is set if the program is a raft.FSM.
	isFSM bool
}

func newLinker(s *source) *linker {
	return &linker{Code: s.Code, settings: s.settings, isFSM: s.fsm != nil}
}

// linkFlags returns the flags of go build. -ldflags replaces those of GOFLAGS, of which it keeps only -X.
// -checklinkname=0 admits the references of package guest to the runtime, and of the main package to libraries.
func linkFlags(s *settings) []string {
	ldflags := append([]string{"-ldflags=-buildid=", "-checklinkname=0"}, s.linkerVariables...)
	return []string{"-buildmode=c-shared", strings.Join(ldflags, " ")}
}

// link compiles the generated files and links the module. scratch is a directory for its files.
func (l *linker) link(ctx context.Context, files overlay, scratch string) ([]byte, error) {
	files, err := l.withRenamedMain(files)
	if err != nil {
		return nil, err
	}

	list, out := filepath.Join(scratch, "overlay.json"), filepath.Join(scratch, "module.wasm")
	if err := l.settings.writeOverlay(list, files); err != nil {
		return nil, err
	}

	// Under -mod=mod, go build edits go.mod: it removes the "// indirect" of a module that the generated code imports.
	// That edit fails if a patch has put go.mod into the overlay, so -mod=readonly prevents it.
	args := linkFlags(l.settings)
	if l.settings.updatesGoMod {
		args = append(args, "-mod=readonly")
	}
	args = append(args, "-overlay", list, "-o", out, "./"+mainDir)
	if _, err := goCommand(ctx, l.Root.Dir, "build", args...); err != nil {
		return nil, err
	}

	wasm, err := os.ReadFile(out)
	if err != nil {
		return nil, err
	}
	return withProgramName(wasm), nil
}

// write writes the file for the flag -overlay at path, and the contents beside it. base maps further paths to
// replacements that exist on disk, such as the user's own. o overrides base.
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
