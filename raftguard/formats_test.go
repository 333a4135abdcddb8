package raftguard

import (
	"encoding/hex"
	"errors"
	"maps"
	"testing"

	"github.com/hashicorp/raft"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The fixtures are the term 9, and the seals of entry 7 of term 3 with the data "x".
func TestStoredFormats(t *testing.T) {
	got, disk := map[string]string{}, raft.NewInmemStore()
	for name, stable := range map[string]raft.StableStore{"value 1": StrictStable(disk),
		"value 2": CheckedStable(disk)} {
		must(t, stable.SetUint64(termKey, 9))
		stored, _ := disk.Get(termKey)
		got[name] = hex.EncodeToString(stored)
		for _, reader := range []raft.StableStore{StrictStable(disk), CheckedStable(disk)} {
			if term, err := reader.GetUint64(termKey); term != 9 {
				t.Errorf("%s is read as %d: %v", name, term, err)
			}
		}
	}
	for name, extensions := range map[string]string{"entry 1": "", "entry 2": "own"} {
		e := raft.Log{Index: 7, Term: 3, Data: []byte("x"), Extensions: []byte(extensions)}
		must(t, errors.Join(CheckedLog(disk).StoreLog(&e), disk.GetLog(7, &e)))
		got[name] = hex.EncodeToString(e.Extensions)
	}
	want := map[string]string{
		"value 1": "01eaaf76f20000000000000009",
		"value 2": "0000000000000009fdb1f0c502",
		"entry 1": "01f7a6b35f",
		"entry 2": "02977710136f776e",
	}
	if !maps.Equal(got, want) {
		t.Errorf("stored %v, want %v", got, want)
	}
}
