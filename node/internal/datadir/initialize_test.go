package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

// A replica that is killed during its first start leaves temporary files and no node.json.
func TestOpen_AfterInterruptedFirstStart(t *testing.T) {
	for name, ours := range map[string]bool{
		".node.json123": true, ".joining45": true, "node.json.new": true, ".node.json.swp": false,
	} {
		path := t.TempDir()
		if err := os.WriteFile(filepath.Join(path, name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		d, err := Open(path, Meta{Format: Format, Cluster: "c", Node: "n1"})
		if (err == nil) != ours {
			t.Errorf("Open with %s: %v", name, err)
		}
		if err == nil {
			d.Close()
		}
	}
}
