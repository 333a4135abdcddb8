package replicadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/snapshot"
)

func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestList(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"cluster.json": "", "lost+found/1": "", "checkpoint-1-1-0/manifest": "",
		"bare/checkpoints/x": "",
		"closed/node.json":   "{}",
		"joining/node.json":  `{"joining":"new"}`, "joining/lock": "",
		"lost/node.json": `{"identity":"corrupt"}`, "lost/lock": "",
		"restored/node.json": "{}",
		"whole/raft.db":      "",
	})
	for _, name := range []string{"closed", "lost+found"} {
		if err := os.Chmod(filepath.Join(dir, name), 0); err != nil {
			t.Fatal(err)
		}
		defer os.Chmod(filepath.Join(dir, name), 0o755)
	}
	t.Chdir(dir)

	expect := func(dir string, want ...Entry) {
		t.Helper()
		if got, err := List(dir); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, %v", dir, got, err)
		}
	}
	whole := Entry{Path: "whole", IsReplica: true, HasLog: true}
	replicas := []Entry{{Path: "closed", IsReplica: true}, {Path: "joining", IsReplica: true},
		{Path: "lost", IsReplica: true, HasLostLog: true}, {Path: "restored", IsReplica: true}, whole}
	expect(".", append([]Entry{{Path: "."}, {Path: "bare"}}, replicas...)...)
	expect("whole", whole)

	if err := os.Remove("cluster.json"); err != nil {
		t.Fatal(err)
	}
	expect(".", append([]Entry{{Path: "."}}, replicas...)...)
}

func TestOnlyAnotherVersionOfTheClusterFileIsAnError(t *testing.T) {
	for text, want := range map[string]string{
		`{"format":1,"cluster_id":"demo","nodes":[{"id":"n1"}]}`: "{demo [{n1}]} false",
		`{"format":1,"clus`:      "{ []} false",
		`{"format":2,"nodes":7}`: "{ []} true",
	} {
		c, err := ReadCluster(writeFiles(t, map[string]string{"cluster.json": text}))
		if got := fmt.Sprint(c, " ", snapshot.IsOtherVersion(err)); got != want {
			t.Errorf("%s: got %s, %v", text, got, err)
		}
	}
}
