package localcluster

import (
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/portreserve"
)

// preparedFolder prepares a folder as StartCluster does. It starts no replica, so no port has a listener.
func preparedFolder(t *testing.T, dir string) *Folder {
	t.Helper()
	f, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := prepareFolder(f, 3); err != nil {
		t.Fatal(err)
	}
	return f
}

// Another cluster must not get the port of a replica that does not listen yet.
func TestPortsStayReserved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for _, cluster := range []string{"new", "resumed"} {
		f := preparedFolder(t, dir)
		for _, address := range f.Manifest.addresses() {
			if _, err := portreserve.At(*address); !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("reserving %s of a %s cluster: got %v, want EADDRINUSE", *address, cluster, err)
			}
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A copy of a directory has the same addresses. It must leave them to the original, even before a replica listens.
func TestReservedPortsAreReplaced(t *testing.T) {
	original := preparedFolder(t, "")
	copied, err := OpenFolder("")
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	m := *original.Manifest
	m.Nodes = slices.Clone(m.Nodes)
	if err := errors.Join(copied.SetManifest(m), prepareFolder(copied, 3)); err != nil {
		t.Fatal(err)
	}
	for i, address := range copied.Manifest.addresses() {
		if *address == *original.Manifest.addresses()[i] {
			t.Errorf("both clusters have %s", *address)
		}
	}
}
