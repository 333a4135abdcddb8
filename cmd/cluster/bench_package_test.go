package main

import (
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/bench/rounds"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestBenchPackage runs the benchmark of --package-mb on Winch's code, which compiles several times faster than the
// code that the command measures.
func TestBenchPackage(t *testing.T) {
	longtest.Require(t, "starts clusters of processes")
	cluster, err := exec.LookPath("cluster")
	if err != nil {
		t.Fatal(err)
	}
	systems := []string{"Lockstep", "Lockstep, generated client", "native raft.FSM"}
	etcd, err := exec.LookPath("etcd")
	if err == nil {
		systems = append(systems, "etcd, HTTP", "etcd, gRPC")
	}

	result, err := rounds.Run(t.Context(), rounds.Config{
		Node:      []string{cluster, "node", "--opt-level", "baseline"},
		Bare:      []string{cluster, "bench", "native-replica"},
		Etcd:      etcd,
		PackageMB: []int{1},
		LogStore:  "bolt",
		Dir:       t.TempDir(),
		Clients:   []int{4},
		Slices:    2,
		Slice:     20 * time.Millisecond,
		Progress:  func(what string) { t.Log(what) },
	})
	if err != nil {
		t.Fatal(err)
	}

	var table strings.Builder
	if err := result.WriteText(&table); err != nil {
		t.Fatal(err)
	}
	for _, system := range systems {
		row := regexp.MustCompile(`\| 1 +\| (writes|reads|mixed) +\| 4 +\| ` + system +
			`( +\| [\d.]+){5}( +\| [1-9]\d*){2}`)
		rest := regexp.MustCompile(`\| at rest +\| 0 +\| ` + system + `( +\|){5}( +\| [1-9]\d*){2}`)
		if len(row.FindAllString(table.String(), -1)) != 3 || !rest.MatchString(table.String()) {
			t.Errorf("want three rows of calls and one at rest for %s:\n%s", system, &table)
		}
	}
	if !regexp.MustCompile(`\| upgrade +\| 1 +\| Lockstep( +\|){5}( +\| [1-9]\d*){3}`).MatchString(table.String()) {
		t.Errorf("want the pause of an upgrade:\n%s", &table)
	}
}

func TestBenchWatches(t *testing.T) {
	longtest.Require(t, "starts clusters of processes")
	cluster, err := exec.LookPath("cluster")
	if err != nil {
		t.Fatal(err)
	}
	etcd, _ := exec.LookPath("etcd") // without it, its column is empty

	result, err := rounds.Run(t.Context(), rounds.Config{Node: []string{cluster, "node", "--opt-level", "baseline"},
		Etcd: etcd, Watches: true, LogStore: "bolt", Dir: t.TempDir(), Keys: 1, Slices: 1, Slice: 100 * time.Millisecond,
		Progress: func(what string) { t.Log(what) }})
	var table strings.Builder
	if err := errors.Join(err, result.WriteText(&table)); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)^\| [^|]+ \| -?\d+\.\d \|`).FindAllString(table.String(), -1); len(rows) != 7 {
		t.Errorf("want 7 figures:\n%s", &table)
	}
}
