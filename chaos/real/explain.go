package real

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// explainTimeout bounds the search for a divergence's cause. pagesShown is the number of pages per canister whose bytes
// are reported.
const (
	explainTimeout = 30 * time.Second
	pagesShown     = 4
)

func (m *member) replayOptions() replay.Options {
	return replay.Options{Tracker: m.run.referenceTracker(),
		ModuleCache: cmp.Or(m.run.ModuleCache, filepath.Join(m.dir, layout.ModulesDir))}
}

// explain looks for the cause of a divergence between two replicas and adds it to the violation. It compares their
// logs, then replays both up to the round and compares the states.
func (r *run) explain(ctx context.Context, v *check.Verdict) {
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	for _, f := range v.Findings {
		if w := f.Violation; w != nil && f.State == check.Broken && (len(w.Nodes) > 1 || len(w.Nodes) == 1 && len(w.Roots) > 1) {
			began := time.Now()
			w.Where = r.differences(ctx, w)
			w.Searched = time.Since(began)
			return
		}
	}
}

// differences describes how the two replicas that a violation names differ. A violation may name only one replica,
// whose root contradicts a response to a client. That replica is then compared with the first other replica that
// differs from it.
func (r *run) differences(ctx context.Context, v *check.Violation) []string {
	a, others := r.members[v.Nodes[0]-1], r.members
	if len(v.Nodes) > 1 {
		others = []*member{r.members[v.Nodes[1]-1]}
	}
	var lines []string
	for _, b := range others {
		if a == b {
			continue
		}
		found, err := r.compare(ctx, v, a, b)
		if err == nil {
			return found
		}
		if lines = found; !errors.Is(err, errStatesEqual) {
			lines = append(lines, "nothing more can be said: "+err.Error())
		}
	}
	return lines
}

var errStatesEqual = errors.New("no difference")

// compare describes the differences between two replicas' logs and replayed states. It returns errStatesEqual if the
// states are equal.
func (r *run) compare(ctx context.Context, v *check.Violation, a, b *member) ([]string, error) {
	fa, err := replay.OpenFolder(a.dir)
	if err != nil {
		return nil, err
	}
	defer fa.Close()
	fb, err := replay.OpenFolder(b.dir)
	if err != nil {
		return nil, err
	}
	defer fb.Close()
	lines, err := compareLogs([2]*member{a, b}, [2]raft.LogStore{fa.Log, fb.Log})
	if err != nil {
		return lines, err
	}
	round := v.Round
	if len(v.Roots) < 2 { // the logs were found to differ before the states were
		nodes := r.tracker.view().nodes
		round = min(nodes[a.number-1].round, nodes[b.number-1].round)
	}
	ca, err := r.stateAt(ctx, a, fa, round)
	if err != nil {
		return lines, fmt.Errorf("replay the log of %s: %w", a, err)
	}
	cb, err := r.stateAt(ctx, b, fb, round)
	if err != nil {
		return lines, fmt.Errorf("replay the log of %s: %w", b, err)
	}
	d, err := replay.CompareDirs(ca, cb, pagesShown)
	if err != nil {
		return lines, err
	}
	if d.Empty() {
		return append(lines, fmt.Sprintf("both logs, replayed with the same options, reach the same state after round %d: a replica's options or memory caused the difference", round)), errStatesEqual
	}
	return append(lines, d.Words(a.String(), b.String())...), nil
}

// compareLogs describes the first entry that has the same index, term and type in both logs but different data, and
// names the differing message.
func compareLogs(who [2]*member, logs [2]raft.LogStore) ([]string, error) {
	var first, last uint64
	for i, log := range logs {
		f, l, err := replicadir.Ends(log)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who[i], err)
		}
		first = max(first, f)
		if i == 0 || l < last {
			last = l
		}
	}
	for index := first; index <= last; index++ {
		var a, b raft.Log
		if err := errors.Join(logs[0].GetLog(index, &a), logs[1].GetLog(index, &b)); err != nil {
			return nil, err
		}
		if a.Term == b.Term && a.Type == b.Type && !bytes.Equal(a.Data, b.Data) {
			return append([]string{fmt.Sprintf("entry %d of term %d is not the same in the logs of %s and %s", index, a.Term, who[0], who[1])},
				replay.CompareRounds(a.Data, b.Data)...), nil
		}
	}
	return []string{fmt.Sprintf("the logs of %s and %s are the same from entry %d to %d", who[0], who[1], first, last)}, nil
}

// stateAt replays a log up to a round and returns the path of a checkpoint of that state.
func (r *run) stateAt(ctx context.Context, m *member, f *replay.Folder, round uint64) (string, error) {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: m.replayOptions().ModuleCache,
		OptLevel: canister.OptTiered})
	if err != nil {
		return "", err
	}
	defer engine.Close()
	var machine *fsm.Machine
	path := ""
	_, err = replay.Replay(ctx, replay.Config{Log: f.Log, Checkpoints: f.Checkpoints, Scratch: r.data, To: fsm.RoundNumber(round),
		Open: func() (replay.Machine, error) {
			var err error
			machine, err = fsm.New(fsm.Config{Engine: engine, Tracker: r.referenceTracker()})
			return machine, err
		},
		Visit: func(res *fsm.RoundResult) error {
			if uint64(res.Round) != round {
				return nil
			}
			var err error
			path, err = replay.WriteCheckpoint(machine, filepath.Join(r.data, fmt.Sprintf("state-%d-%d", m.number, r.tempCheckpoints.Add(1))), res.Index)
			return err
		}})
	if err == nil && path == "" {
		err = fmt.Errorf("its log does not reach round %d", round)
	}
	return path, err
}
