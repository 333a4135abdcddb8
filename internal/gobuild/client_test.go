package gobuild

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// The example's client is also the copy that vet and staticcheck see.
func TestExampleClientIsCurrent(t *testing.T) {
	const dir = "../../examples/leases/fixed"
	path, _, err := Client{Dir: filepath.Join(t.TempDir(), "client"), Program: "fixed"}.Write(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}

	want, _ := os.ReadFile(path)
	if got, err := os.ReadFile(dir + "/client/client.go"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the client is stale (%v): run go generate in %s", err, dir)
	}
}
