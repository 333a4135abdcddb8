//go:build cgo

package valuetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestTypeScriptClientFromOpenAPI(t *testing.T) {
	longtest.Require(t, "installs packages from npm, and needs Node.js 26")
	source, err := os.ReadFile("testdata/openapi/program.go")
	check(t, err)
	n := startProgram(t, testfiles.Write(t, map[string]string{"go.mod": "module example.com/values\n\ngo 1.27\n",
		"program.go": string(source)}))

	dir := filepath.Join(t.TempDir(), "client")
	check(t, os.CopyFS(dir, os.DirFS("testdata/openapi")))
	for _, line := range []string{
		"npm ci --ignore-scripts --no-audit --no-fund",
		"node generate.ts",
		"node node_modules/typescript/bin/tsc --noEmit --strict --skipLibCheck --module nodenext --target esnext " +
			"--allowImportingTsExtensions --types node call.ts generate.ts",
		"node call.ts",
	} {
		words := strings.Fields(line)
		command := exec.CommandContext(t.Context(), words[0], words[1:]...)
		command.Dir = dir
		command.Env = append(os.Environ(), "LOCKSTEP_URL=http://"+n.HTTPAddr())
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}
