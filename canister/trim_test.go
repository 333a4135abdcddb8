package canister

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// anonymousKiB returns the resident memory of the process, without mapped files.
func anonymousKiB(t *testing.T) (size int) {
	status, err := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	if _, scanErr := fmt.Sscan(rest, &size); scanErr != nil {
		t.Fatal(err, scanErr)
	}
	return size
}

// After Compile, the C heap has nothing left to return. The test runs in a child without Go's collector, in which
// nothing else frees memory.
func TestCompilerMemoryIsReturned(t *testing.T) {
	if os.Getenv("GOGC") != "off" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GOGC=off")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	wasm, err := os.ReadFile("../testdata/guest/store-enhanced.wasm")
	if err != nil {
		t.Fatal(err)
	}
	e, err := NewEngine(EngineConfig{OptLevel: OptBaseline})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	m := compile(t, Config{Engine: e, Limits: DefaultLimits()}, wasm)

	before := anonymousKiB(t)
	releaseCompilerMemory(m.Program)
	if kept := before - anonymousKiB(t); kept > 1024 {
		t.Errorf("the process had kept %d KiB that the compiler has freed", kept)
	}
}
