package check_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

func TestHazards(t *testing.T) {
	script := check.Script{LaggingAt: 1, SnapshotAt: 3, DelayedAt: 3}
	for i, command := range []string{"create a", "drop a", "create a"} {
		script.Entries = append(script.Entries, protocol.Entry{Index: uint64(3 + i), Term: 2, Data: []byte(command)})
	}

	for _, c := range []struct{ check, trait, want string }{
		{"removed folder", "plain", "albums/a: removed in the replay"},
		{"removed folder", "wipes-at-start", ""},
		{"removed folder", "wipes-in-restore", ""},
		{"removed folder", "fills-folders", ""},
		{"removed folder", "temporary", ""},
		{"removed folder", "moves-back", ""},
	} {
		t.Run(c.check+" "+c.trait, func(t *testing.T) {
			s := session.New(t.Context(), &newHost(t, "gallery-"+c.trait).Host, session.Options{
				Limit: process.Limit{Time: time.Minute}, StartTime: time.Minute})
			defer s.Close()

			i := slices.IndexFunc(check.All, func(one *check.Check) bool { return one.Name == c.check })
			f := s.Do(check.All[i].Base.Ops(script)...)
			if f != nil && errors.Is(f.Err, sandbox.ErrUnavailable) {
				facility.Skip(t, f.Err, facility.Sandbox)
			}
			if (f == nil) != (c.want == "") || f != nil && !strings.Contains(f.Text, c.want) {
				t.Errorf("got %+v, want %q", f, c.want)
			}
		})
	}
}

// gallery has a folder for each album.
type gallery struct {
	trait, dir string
	albums     map[string]uint64
}

func newGallery(trait string) *gallery {
	m := &gallery{trait: trait, dir: filepath.Join(os.Getenv(protocol.FolderVariable), "albums"),
		albums: map[string]uint64{}}
	if trait == "wipes-at-start" {
		_ = os.RemoveAll(m.dir)
	}
	return m
}

func (m *gallery) Apply(l *raft.Log) any {
	verb, name, _ := strings.Cut(string(l.Data), " ")
	path := filepath.Join(m.dir, name)
	m.albums[name] = l.Index

	switch {
	case m.trait == "temporary":
		_ = os.RemoveAll(path)
	case m.trait == "moves-back" && verb == "drop":
		return os.Rename(path, path+".trash")
	case m.trait == "moves-back":
		_ = os.Rename(path+".trash", path)
	case verb == "drop":
		return os.RemoveAll(path)
	}

	if err := os.MkdirAll(path, 0o700); err != nil || m.trait != "fills-folders" {
		return err
	}
	return os.WriteFile(filepath.Join(path, "store"), nil, 0o600)
}

func (m *gallery) Snapshot() (raft.FSMSnapshot, error) { return m, nil }
func (m *gallery) Persist(to raft.SnapshotSink) error  { return json.NewEncoder(to).Encode(m.albums) }
func (m *gallery) Release()                            {}

func (m *gallery) Restore(r io.ReadCloser) error {
	if m.trait == "wipes-in-restore" {
		_ = os.RemoveAll(m.dir)
	}

	err := json.NewDecoder(r).Decode(&m.albums)
	for name := range m.albums {
		err = errors.Join(err, os.MkdirAll(filepath.Join(m.dir, name), 0o700))
	}
	return err
}
