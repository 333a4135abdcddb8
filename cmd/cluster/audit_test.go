package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/serve"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/memstore"
)

// levelVariable names the variable with which a test sets --opt-level for the replicas that its commands start.
const levelVariable = "REPLICA_OPT_LEVEL"

// goReplicaLevel is the level for replicas of Go programs. By default they would spend over ten seconds of CPU time on
// optimizing a module that gets a few calls. TestTutorial keeps that default.
var goReplicaLevel = sweep.Size("baseline", "")

// cacheVariable names the variable with which a test sets --module-cache for those replicas.
const cacheVariable = "REPLICA_MODULE_CACHE"

// goReplicaSettings returns the variables that spare replicas the compilation of Go programs.
func goReplicaSettings() []string {
	return []string{levelVariable + "=" + goReplicaLevel, cacheVariable + "=" + testcache.Modules()}
}

// applyReplicaSettings turns those variables into the flags of cluster node.
func applyReplicaSettings() {
	// These commands compile for their replicas beforehand, through the user's cache.
	isFaultDrill := slices.Contains(os.Args, "drill") && !slices.Contains(os.Args, "restore")
	if isFaultDrill || slices.Contains(os.Args, "--module") {
		os.Unsetenv(cacheVariable)
	}
	if len(os.Args) < 2 || os.Args[1] != "node" {
		return
	}

	// Of two flags, the later counts. A script's own level wins, and the folder of a local cluster does not.
	if level := os.Getenv(levelVariable); level != "" {
		os.Args = slices.Insert(os.Args, 2, "--opt-level", level)
	}
	if cache := os.Getenv(cacheVariable); cache != "" {
		os.Args = append(os.Args, "--module-cache", cache)
	}
}

// mainOrPlanted is the command in scripts. With PLANT=blind-tracker, the trackers of its replicas report no pages.
func mainOrPlanted() {
	applyReplicaSettings()
	if os.Getenv("PLANT") != "blind-tracker" || os.Args[1] != "node" {
		main()
	}
	var o serve.NodeOptions
	c := &cobra.Command{SilenceUsage: true, SilenceErrors: true, RunE: func(c *cobra.Command, _ []string) error {
		config, err := o.Config(os.Stderr)
		if err != nil {
			return err
		}
		config.Wrap.Tracking = func(under memstore.Tracking) memstore.Tracking { return blindTracker{under} }
		return serve.RunNode(c.Context(), config, os.Stdin, os.NewFile(3, "events"))
	}}
	o.Register(c)
	c.SetArgs(os.Args[2:])
	if err := c.Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

type blindTracker struct{ memstore.Tracking }

func (b blindTracker) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	under, err := b.Tracking.Track(m, c)
	return blindMechanism{under}, err
}

type blindMechanism struct{ memstore.Mechanism }

func (b blindMechanism) Collect(runs []memstore.PageRun) ([]memstore.PageRun, error) {
	_, err := b.Mechanism.Collect(runs)
	return runs, err
}
