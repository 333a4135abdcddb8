package drill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// clusterLoss deletes all data except one exported checkpoint, and rebuilds the cluster from it with two more replicas
// than before. It then repeats this, rebuilding a cluster of a single replica.
func clusterLoss(r *harness) error {
	var lost, rebuilt []string
	for _, next := range []int{min(len(r.members())+2, localcluster.MaxNodes), 1} {
		exported, err := r.export()
		if err != nil {
			return err
		}
		for _, i := range r.all() {
			if err := os.RemoveAll(r.dir(i)); err != nil {
				return err
			}
		}
		lost = append(lost, plural.Of(len(r.members()), "replica"))
		rebuilt = append(rebuilt, plural.Of(next, "replica"))
		r.destroyed("the whole cluster, except for one checkpoint: %s", strings.Join(lost, ", and later "))
		r.result.Recovered = "" // it described the previous loss
		r.beginRepair(func() string {
			return "the checkpoint was imported into a new cluster of " + strings.Join(rebuilt, ", and later of ")
		})
		if err := r.rebuild(exported, newNames(next)); err != nil {
			return err
		}
		if err := r.work(20); err != nil {
			return err
		}
		if err := r.agree(); err != nil {
			return err
		}
	}
	return nil
}

// carry starts a new cluster from a checkpoint of this one, leaving the old data intact.
func carry(r *harness) error {
	exported, err := r.export()
	if err != nil {
		return err
	}
	var names []string
	for i := range r.members() {
		names = append(names, fmt.Sprintf("carried-%d", i+1))
	}
	r.destroyed("no files, but the cluster was stopped and abandoned")
	r.beginRepair(func() string {
		return "its newest checkpoint was imported into a new cluster of " + plural.Of(len(names), "replica")
	})
	return r.rebuild(exported, names)
}

// export stops the cluster and verifies its roots by replay. It then copies the newest checkpoint of the archive (the
// replica that keeps its whole log) to a new folder, verifies the copy, and returns its path.
func (r *harness) export() (string, error) {
	if err := r.verifyRoots(); err != nil {
		return "", err
	}
	r.step("%s", r.result.Compared)
	paths, err := replay.ListCheckpoints(r.dir(archive, layout.CheckpointsDir))
	if err != nil || len(paths) == 0 {
		return "", errors.Join(err, undecided("%s has no checkpoint to export", r.members()[archive].ID))
	}
	r.exports++
	newest := paths[len(paths)-1]
	to := filepath.Join(r.folder.Path, fmt.Sprintf("exported-%d", r.exports), filepath.Base(newest))
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return "", err
	}
	if err := copyFolder(newest, to); err != nil {
		return "", err
	}
	report, err := snapshot.Verify(to, fsm.Hashing())
	if err != nil {
		return "", err
	}
	round := fsm.RoundNumber(report.Round)
	if known := r.roots.At(uint64(round)); known.Contradicts(report.Root) {
		return "", violation("the exported checkpoint of round %d has root %s, the replicas had %s", round, report.Root, known.Root)
	}
	later := r.result.Compared.Round - min(report.Round, r.result.Compared.Round)
	r.fact("the checkpoint of round %d was verified; rounds after it, which the new cluster lacks: %d", round, later)
	return to, nil
}

// rebuild begins a new cluster from a checkpoint, as `cluster import` does.
func (r *harness) rebuild(exported string, names []string) error {
	if err := r.found(names); err != nil {
		return err
	}
	c, err := snapshot.OpenDir(exported)
	if err != nil {
		return err
	}
	state := &workload.State{Checkpoint: exported, Round: c.Round, Root: c.Root, Bytes: c.Inspect().Bytes}
	if err := c.Close(); err != nil {
		return err
	}
	for _, i := range r.all() {
		if err := os.RemoveAll(r.dir(i)); err != nil {
			return err
		}
	}
	// The rounds after the checkpoint are gone; other rounds take those numbers now.
	if err := r.importState(state); err != nil {
		return err
	}
	if err := r.start(r.all()...); err != nil {
		return err
	}
	if err := r.agree(); err != nil {
		return err
	}
	r.step("%s began from it, at round %d", plural.Of(len(names), "replica"), r.result.Compared.Round)
	return nil
}
