// Package tally keeps a count for each key, in a file of its own. With the trait "new", a file has cents, and no longer
// whole units. Snapshots have units in both versions.
package tally

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

type row struct{ Units, Cents, Index uint64 }

type tally struct {
	has func(trait string) bool
	dir string
	// rows is empty with the trait "uncached".
	rows snapshot
}

type snapshot map[string]row

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (t *tally) path(key string) string { return filepath.Join(t.dir, "rows", key) }

func (t *tally) keys() (keys []string) {
	for _, file := range must(os.ReadDir(t.path(""))) {
		keys = append(keys, file.Name())
	}
	return keys
}

func (t *tally) read(key string) (r row) {
	if data, err := os.ReadFile(t.path(key)); err == nil {
		must(0, json.Unmarshal(data, &r))
	}
	return r
}

func (t *tally) get(key string) row {
	if r, isCached := t.rows[key]; isCached {
		return r
	}
	r := t.read(key)
	if t.has("new") && !(t.has("lazy") && r.Cents == 0) {
		return row{Units: r.Cents / 100, Index: r.Index}
	}
	return r
}

func (t *tally) put(key string, r row) {
	t.cache(key, r)
	if t.has("new") {
		r = row{Cents: 100 * r.Units, Index: r.Index}
	}
	draft := filepath.Join(t.dir, "draft")
	must(0, os.WriteFile(draft, must(json.Marshal(r)), 0o600))
	must(0, os.Rename(draft, t.path(key)))
}

func (t *tally) cache(key string, r row) {
	if !t.has("uncached") {
		t.rows[key] = r
	}
}

func (t *tally) wipe() {
	t.rows = snapshot{}
	must(0, os.RemoveAll(t.path("")))
	must(0, os.Mkdir(t.path(""), 0o700))
}

func (t *tally) open() {
	t.rows = snapshot{}
	must(0, os.MkdirAll(t.path(""), 0o700))
	if t.has("unseeded") {
		t.put("quota", row{Units: 100})
	}

	if _, err := os.Stat(t.markPath()); err == nil && t.has("new") {
		t.migrate()
		must(0, os.Remove(t.markPath()))
	} else if !t.has("marks-late") {
		t.markOld()
	}

	for _, key := range t.keys() {
		t.cache(key, t.get(key))
	}
}

func (t *tally) markPath() string { return filepath.Join(t.dir, "old") }

func (t *tally) markOld() {
	if !t.has("new") {
		must(0, os.WriteFile(t.markPath(), nil, 0o600))
	}
}

func (t *tally) close() {
	t.markOld()
	if t.has("buffers") && !t.has("new") {
		for key, r := range t.rows {
			t.put(key, r)
		}
	}
}

func (t *tally) migrate() {
	switch {
	case t.has("refuses"):
		panic("run the migration tool first")
	case t.has("unseeded"):
		must(0, os.Remove(t.path("quota")))
	case t.has("wipes"):
		t.wipe()
	case t.has("records"):
		defer t.put("migrated", row{Units: 1 + uint64(len(t.keys()))})
	}

	for _, key := range t.keys() {
		if r := t.read(key); t.has("migrates") && r.Cents == 0 || t.has("migrates-blindly") {
			t.put(key, r)
		}
	}
}

func (t *tally) Apply(l *raft.Log) any {
	key := string(l.Data)
	r := t.get(key)
	if l.Index <= r.Index && !t.has("reapplies") {
		return nil
	}

	if t.has("clears-first") && t.read(key).Units > 0 {
		t.put(key, row{Index: r.Index})
	}
	t.put(key, row{Units: r.Units + 1, Index: l.Index})
	if t.has("buffers") && !t.has("new") { // the units reach the disk only in close
		must(0, os.WriteFile(t.path(key), must(json.Marshal(row{Index: l.Index})), 0o600))
	}
	return r.Units + 1
}

func (t *tally) Snapshot() (raft.FSMSnapshot, error) {
	all := snapshot{}
	for _, key := range t.keys() {
		all[key] = t.get(key)
	}
	return all, nil
}

func (t *tally) Restore(r io.ReadCloser) error {
	var all snapshot
	if err := json.NewDecoder(r).Decode(&all); err != nil {
		return err
	}

	t.wipe()
	for key, r := range all {
		t.put(key, r)
	}
	return nil
}

func (s snapshot) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (snapshot) Release()                               {}
