package localcluster

import (
	"errors"
	"fmt"
	"net/netip"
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
	if err := prepareFolder(f, 3, 0); err != nil {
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
	if err := errors.Join(copied.SetManifest(m), prepareFolder(copied, 3, 0)); err != nil {
		t.Fatal(err)
	}
	for i, address := range copied.Manifest.addresses() {
		if *address == *original.Manifest.addresses()[i] {
			t.Errorf("both clusters have %s", *address)
		}
	}
}

func TestChosenPorts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	prepare := func(port int) (*Manifest, error) {
		f, err := OpenFolder(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		err = prepareFolder(f, 3, port)
		return f.Manifest, err
	}
	before, err := prepare(0)
	if err != nil {
		t.Fatal(err)
	}

	taken, err := portreserve.Any()
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := int(netip.MustParseAddrPort(taken.Addr).Port())
	if m, err := prepare(port - 2); !errors.Is(err, syscall.EADDRINUSE) || !slices.Equal(m.Nodes, before.Nodes) {
		t.Errorf("with a taken port: got %v and %v, want EADDRINUSE and %v", err, m.Nodes, before.Nodes)
	}
	if _, err := prepare(65534); err == nil {
		t.Error("a replica has got the port 65536")
	}

	// Other tests may have any port, so this looks for three free ones.
	m, err := prepare(port)
	for errors.Is(err, syscall.EADDRINUSE) {
		port++
		m, err = prepare(port)
	}
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range m.Nodes {
		if want := fmt.Sprint("127.0.0.1:", port+i); n.HTTP != want {
			t.Errorf("%s has %s, want %s", n.ID, n.HTTP, want)
		}
	}
}
