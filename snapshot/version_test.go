package snapshot

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// asVersion makes a manifest one of another version, as a program of that version would write it.
func asVersion(manifest []byte, version uint32) []byte {
	binary.LittleEndian.PutUint32(manifest[8:], version)
	body := len(manifest) - len(Digest{})
	sum := manifestSum(manifest[:body])
	return append(manifest[:body:body], sum[:]...)
}

// A checkpoint of a newer version stops the store, and is not moved. A changed version number without a matching
// checksum is corruption.
func TestAnotherVersionIsNoDamage(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func([]byte) []byte
		other  bool
	}{
		{"a newer version", func(b []byte) []byte { return asVersion(b, 4) }, true},
		{"an older one", func(b []byte) []byte { return asVersion(b, 2) }, true},
		{"a newer one with another checksum", func(b []byte) []byte { return append(asVersion(b, 4), 7) }, true},
		{"a changed number", func(b []byte) []byte { b[8] = 4; return b }, false},
		{"a number that no version has", func(b []byte) []byte { return asVersion(b, 1<<31) }, false},
	} {
		dir := t.TempDir()
		s := openTestStore(t, Config{Dir: dir})
		m := newModel()
		m.memory("a", 16).set(3, 1)
		write(t, s, 1, m)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		folder := filepath.Join(dir, "checkpoint-1-3-0")
		manifest := filepath.Join(folder, manifestName)
		b, err := os.ReadFile(manifest)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(manifest, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(manifest, test.change(b), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := CheckVersions(folder); !IsOtherVersion(err) {
			t.Errorf("%s: the number alone: %v", test.name, err)
		}
		_, err = OpenDir(folder)
		if IsOtherVersion(err) != test.other || IsDamage(err) == test.other || !strings.Contains(err.Error(), "this program reads version 3") {
			t.Errorf("%s: %v", test.name, err)
		}
		if _, err := OpenStore(Config{Dir: dir, Hashing: testHashing()}); IsOtherVersion(err) != test.other || !test.other && err != nil {
			t.Errorf("%s: open store: %v", test.name, err)
		}
		if _, err := os.Stat(folder); (err == nil) != test.other {
			t.Errorf("%s: the folder: %v", test.name, err)
		}
	}
}
