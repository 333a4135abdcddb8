package raftdrill_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftdrill"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

func must(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, sandbox.ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// The log has logLength entries. Only the one at rareIndex writes its key.
const logLength, rareIndex = 40, 17

func entryAt(index uint64) *raft.Log {
	l := raftfiles.Command(index, 2+index/36, fmt.Sprint("secret-", index%5, strings.Repeat("x", 30)))
	switch index {
	case 1, 13:
		l.Type, l.Data = raft.LogConfiguration, raft.EncodeConfiguration(raftfiles.Members)
	case 2, 36:
		l.Type, l.Data = raft.LogNoop, nil
	case 14:
		l.Type, l.Data = raft.LogBarrier, nil
	case rareIndex:
		l.Data = []byte("secret-rare")
	}
	return l
}

// node describes a folder.
type node struct {
	snapshots []uint64
	// compacted is the last entry that the log has lost.
	compacted uint64
	// The log lacks one later entry.
	missed uint64
	// The machine skips one entry, and applies one twice. Its snapshots hold so many later entries.
	skips, repeats, ahead uint64
	hasStaleTail          bool
	// lags counts the last entries that it has not got. stray is an entry that only it has.
	lags, stray uint64
	// recovered is the index of a snapshot with uncommitted entries of term 2, and backup that of a Raft.Restore.
	recovered, backup uint64
	// alone is the index of an entry that makes it the only voter.
	alone uint64
}

func (n node) write(t *testing.T, dir, trait string) {
	m := newToy(t, trait, filepath.Base(dir))
	var log []*raft.Log
	for index := uint64(1); index <= logLength-n.lags; index++ {
		l := entryAt(index)
		l.AppendedAt = l.AppendedAt.Add(time.Nanosecond)
		const otherState = `{"Counts":{"secret-other":1}}`
		switch {
		case index == n.stray:
			l = raftfiles.Command(index, l.Term, "secret-stray")
		case index == n.alone:
			l.Type = raft.LogConfiguration
			l.Data = raft.EncodeConfiguration(raft.Configuration{Servers: raftfiles.Members.Servers[2:]})
		case index == n.recovered:
			raftfiles.Snapshot(t, dir, raftfiles.Command(index, 2, ""), []byte(otherState))
		case index == n.backup:
			raftfiles.Snapshot(t, dir, l, []byte(otherState))
			m = newToy(t, trait, filepath.Base(dir))
			must(t, json.Unmarshal([]byte(otherState), &m.(*toy).Data))
			continue
		case index == n.backup+1 && n.backup > 0:
			l.Type, l.Data = raft.LogNoop, nil
		}

		if filepath.Base(dir) == "b" {
			l.AppendedAt = l.AppendedAt.UTC()
		}
		if index != n.skips {
			deliver(m, l)
		}
		if index == n.repeats {
			deliver(m, l)
		}

		if slices.Contains(n.snapshots, index-n.ahead) {
			saved, err := m.Snapshot()
			must(t, err)
			raftfiles.Snapshot(t, dir, entryAt(index-n.ahead), saved.(toySnapshot))
		}
		if n.hasStaleTail && l.Term > 2 {
			l = raftfiles.Command(index, 2, "uncommitted")
		}
		if index > n.compacted && index != n.missed {
			log = append(log, l)
		}
	}
	raftfiles.Append(t, dir, log...)
}

// deliver calls the method that raft would.
func deliver(m raft.FSM, l *raft.Log) {
	batching, isBatching := m.(raft.BatchingFSM)
	store, storesMembers := m.(raft.ConfigurationStore)
	switch {
	case l.Data == nil:
	case isBatching:
		batching.ApplyBatch([]*raft.Log{l})
	case l.Type == raft.LogCommand:
		m.Apply(l)
	case storesMembers:
		store.StoreConfiguration(l.Index, raft.DecodeConfiguration(l.Data))
	}
}

type scenario struct {
	// trait is that of the nodes' machines. judged is that of the drill's, if it is another.
	trait, judged string
	nodes         []node
	accept        string
	shows         bool
	// isHuge makes the first snapshot seem too large to compare.
	isHuge bool
	// text is a part of the result as JSON.
	verdict, text string
}

func (s scenario) run(t *testing.T) *raftdrill.Result {
	root := t.TempDir()
	var dirs []string
	for i, n := range s.nodes {
		dirs = append(dirs, filepath.Join(root, "abcd"[i:i+1]))
		n.write(t, dirs[i], s.trait)
	}
	o := raftdrill.Options{Scratch: t.TempDir(), ShowState: s.shows, Progress: func(string) {}}
	cluster, err := raftfolder.Open(t.Context(), dirs, t.TempDir(), o.Progress)
	must(t, err)
	defer cluster.Close()

	if s.isHuge {
		cluster.Snapshots()[0].Size = raftdrill.MaxComparedBytes + 1
	}
	if s.accept != "" {
		directive, err := accept.Parse(s.accept + " // a reason")
		must(t, err)
		o.Accepted = accept.NewSet([]accept.Directive{directive})
	}

	binary, err := os.Executable()
	program := &fsmprogram.Program{Binary: binary, Dir: filepath.Join(root, cmp.Or(s.judged, s.trait, "correct"))}
	must(t, cmp.Or(err, os.Mkdir(program.Dir, 0o700)))
	result, err := raftdrill.Run(t.Context(), program, cluster, o)
	must(t, err)
	if left, _ := os.ReadDir(o.Scratch); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
	return result
}

func verdictOf(r *raftdrill.Result) string {
	switch {
	case len(r.Violations) > 0:
		return fmt.Sprint(len(r.Violations), " ", r.Violations[0].Problem)
	case r.Undecided != nil:
		return "undecided"
	case r.Warnings != nil:
		return "warned"
	}
	return "passed"
}

func TestVerdicts(t *testing.T) {
	longtest.Require(t, "starts hundreds of processes")
	at := func(indexes ...uint64) []uint64 { return indexes }
	early, late := node{snapshots: at(20)}, node{snapshots: at(30)}
	diverged := node{snapshots: at(30), repeats: rareIndex}
	lacking := node{snapshots: at(30), skips: rareIndex}
	live := node{snapshots: at(30), ahead: 2}
	bare := node{snapshots: at(30), compacted: logLength}
	one, two := []node{late}, []node{early, late}
	recovered := node{snapshots: at(39), compacted: 35}
	stale := node{snapshots: at(30), hasStaleTail: true}
	restored := node{snapshots: at(40), backup: 25}

	for name, s := range map[string]scenario{
		"nodes agree":        {nodes: two, verdict: "passed", text: `"compared_to":20`},
		"ApplyBatch":         {trait: "batching", nodes: one, verdict: "passed", text: `"compared_to":30`},
		"StoreConfiguration": {trait: "members", nodes: one, verdict: "passed"},
		"one node has diverged": {nodes: []node{early, diverged, late}, verdict: "1 divergence",
			text: "Data.Counts[*] differs on b; entry 17 last wrote it"},
		"two have":                    {nodes: []node{early, diverged, lacking}, verdict: "1 divergence", text: "differs on b, c;"},
		"the state is shown":          {nodes: []node{diverged}, shows: true, verdict: "1 divergence", text: "1 against 2"},
		"it is accepted":              {nodes: []node{diverged}, accept: "divergence: Data.Counts", verdict: "passed"},
		"its declaration is accepted": {nodes: []node{diverged}, accept: "divergence: toyData.Counts", verdict: "passed"},
		"a shape covers no snapshot": {nodes: []node{diverged}, accept: "Restore: changed toyData.Counts",
			verdict: "1 divergence"},
		"a list lacks an element": {trait: "queue", nodes: []node{lacking}, verdict: "1 divergence",
			text: "entry 17 last"},
		"the entry is gone": {nodes: []node{{snapshots: at(20), compacted: 19, skips: rareIndex}, bare},
			verdict: "1 divergence", text: "on a, b; no entry from 21 to 30"},

		"a live Persist is harmless": {trait: "idempotent", nodes: []node{early, live}, verdict: "warned"},
		"a live Persist counts twice": {nodes: []node{live}, verdict: "1 divergence",
			text: "has the values of index 32, so Persist"},
		"snapshots name their writer": {trait: "names-writer", nodes: two, verdict: "warned"},
		"a tail is uncommitted": {nodes: []node{{snapshots: at(20), hasStaleTail: true}, {snapshots: at(38)}},
			verdict: "passed", text: "5 uncommitted entries"},
		"a new member has a copy": {nodes: []node{late, late, {snapshots: at(30), compacted: 30}}, verdict: "undecided",
			text: "c was not compared"},
		"a lagging node has a copy": {nodes: []node{early, {snapshots: at(30), missed: 30}}, verdict: "undecided",
			text: "b was not compared"},
		"equal bytes prove no copy": {nodes: []node{late, late, bare}, verdict: "passed", text: "30 may be a copy"},
		"only old snapshots connect": {nodes: []node{bare, {snapshots: at(30, 38), compacted: logLength}},
			verdict: "undecided", text: "38, its newest"},
		"a stretch is gone": {nodes: []node{{snapshots: at(10, 30), compacted: 25}}, verdict: "passed",
			text: "entry 11 is gone"},

		"restarts differ": {trait: "reads-unsaved", nodes: two, verdict: "1 divergence", text: "on a, b; entry 33 last"},
		"that is accepted": {trait: "reads-unsaved", nodes: two, accept: "divergence: Data.NextID",
			verdict: "passed"},
		"a follower lags": {nodes: []node{{snapshots: at(20), lags: 7}, late}, verdict: "passed",
			text: "b's snapshot 30 plus the log up to 33"},
		"a leader is deposed": {nodes: []node{{snapshots: at(20), hasStaleTail: true}, late}, verdict: "passed",
			text: "b's snapshot 30 plus the log up to 35"},
		"a member has another entry": {nodes: []node{{snapshots: at(30), stray: rareIndex}, late, late},
			verdict: "2 divergence", text: `has diverged on a"`},
		"a backup has replaced it": {nodes: []node{{snapshots: at(40), stray: 3, backup: 25}, restored},
			verdict: "passed"},
		"nothing is newer than a backup": {nodes: []node{{backup: 25}, {backup: 25}}, verdict: "passed"},
		"a recovery saves a tail": {nodes: []node{{snapshots: at(39), compacted: 35, recovered: 40}, recovered},
			verdict: "passed", text: "RecoverCluster"},
		"a restart begins with it": {nodes: []node{{compacted: 35, recovered: 36}, {snapshots: at(35), compacted: 35}},
			verdict: "1 divergence", text: "a restart begins with it"},
		"nothing refutes it": {nodes: []node{{compacted: 35, recovered: 36}}, verdict: "undecided",
			text: "RecoverCluster: let that node catch up, apply a command or call Barrier"},
		"a majority has another tail": {nodes: []node{stale, stale, {snapshots: at(30), alone: 36}},
			verdict: "undecided", text: "may have split"},
		"the other node has the gap": {nodes: []node{{snapshots: at(10), stray: rareIndex},
			{snapshots: at(10, 30), missed: 30}}, verdict: "undecided", text: "not both compared"},
		"an install empties a log": {nodes: []node{early, bare}, verdict: "passed", text: "30 may be a copy"},
		"it has not caught up": {nodes: []node{{compacted: logLength, recovered: 40}, recovered}, verdict: "undecided",
			text: "catch up"},
		"no node has started": {nodes: []node{{compacted: logLength, recovered: 40},
			{snapshots: at(38), compacted: logLength}}, verdict: "undecided", text: "catch up"},
		"all commands count":     {nodes: []node{{snapshots: at(40)}}, verdict: "passed", text: `"applied":35`},
		"a reply has a duration": {trait: "timed", nodes: []node{{}}, verdict: "warned"},
		"it hides no outcome": {trait: "timed-and-more", nodes: []node{{}}, verdict: "1 nondeterminism",
			text: "entry 33"},

		"snapshots alone":        {nodes: []node{bare, bare}, verdict: "passed"},
		"no log between them":    {nodes: []node{{snapshots: at(20), compacted: logLength}, bare}, verdict: "undecided"},
		"a node has no snapshot": {nodes: []node{late, late, {}}, verdict: "undecided", text: "no snapshot of c"},
		"a log alone":            {nodes: []node{{}}, verdict: "passed", text: `"replayed":35`},
		"it lacks its start":     {nodes: []node{{compacted: 5}}, verdict: "undecided", text: "lacks entry 1"},
		"Snapshot is unused":     {trait: "no-snapshots", nodes: []node{{}}, verdict: "passed", text: "by their memory"},
		"a huge node":            {nodes: one, isHuge: true, verdict: "passed", text: "only restore and replay"},
		"huge nodes":             {nodes: two, isHuge: true, verdict: "undecided", text: "only restore and replay"},

		"replays differ": {trait: "pid", nodes: one, verdict: "1 nondeterminism"},
		"an accepted value hides no lost key": {trait: "pid", accept: "repetition: Data.Counts", nodes: []node{lacking},
			verdict: "1 divergence", text: "1 only in the former"},

		"a row is random":      {judged: "own-row", nodes: one, verdict: "passed", text: "restored twice"},
		"it hides no other":    {judged: "own-row", nodes: []node{diverged}, verdict: "1 divergence"},
		"a key is random":      {trait: "own-key", nodes: one, verdict: "passed"},
		"it hides no lost key": {trait: "own-key", nodes: []node{lacking}, verdict: "1 divergence"},
		"Restore forgets":      {trait: "forgets", nodes: one, verdict: "warned", text: "changes Data.NextID"},
		"memory is skipped":    {trait: "raw-memory", nodes: one, verdict: "undecided", text: "other bytes"},

		"databases agree":  {trait: "bolt", nodes: one, verdict: "passed"},
		"databases differ": {trait: "bolt", nodes: []node{diverged}, verdict: "1 divergence", text: "entry 17 last"},
		"files agree":      {trait: "file", nodes: one, verdict: "passed"},
		"files differ":     {trait: "file", nodes: []node{diverged}, verdict: "undecided", text: "other bytes"},

		"Restore fails":      {judged: "cannot-restore", nodes: one, verdict: "1 failure", text: "for a's snapshot 30"},
		"Apply panics":       {judged: "panics", nodes: two, verdict: "1 failure", text: "panics at entry 33"},
		"Apply exits":        {judged: "exits", nodes: []node{early}, verdict: "1 failure", text: "process at entry 33"},
		"one replay for all": {judged: "only-reads", nodes: one, verdict: "passed"},
		"a property writes":  {judged: "drains", nodes: one, verdict: "passed"},
		"that hides nothing": {judged: "drains-and-fails", nodes: one, verdict: "1 failure", text: "InvariantSmall"},
		"nor in a huge one":  {judged: "drains-and-fails", nodes: one, isHuge: true, verdict: "1 failure"},
		"nor in local state": {judged: "drains-local", nodes: one, verdict: "1 failure", text: "InvariantSmall"},
		"nor in a file":      {judged: "drains-file", nodes: one, verdict: "1 failure", text: "InvariantSmall"},
		"an invariant fails": {judged: "invariant", nodes: one, verdict: "1 failure", text: "InvariantSmall"},

		"another program":        {judged: "other-program", nodes: one, verdict: "undecided", text: "wrong module"},
		"all is ignored":         {judged: "ignores", nodes: []node{{}}, verdict: "undecided", text: "changes nothing"},
		"all is refused":         {judged: "refuses", nodes: one, verdict: "undecided", text: "refuses 35 of 35"},
		"the server refused too": {trait: "refuses-most", nodes: one, verdict: "passed"},
		"a part is dropped":      {judged: "drops", nodes: []node{diverged}, verdict: "undecided", text: "saves only"},
		"a huge one is ignored":  {judged: "reads-nothing", nodes: one, isHuge: true, verdict: "undecided"},
		"a denial is ignored":    {judged: "denied-quietly", nodes: one, verdict: "undecided", text: "sandbox denied"},
		"creation is denied":     {judged: "denied-at-start", nodes: one, verdict: "undecided", text: "constructor"},
		"the sandbox denies":     {judged: "denied", nodes: one, verdict: "undecided", text: "sandbox denied"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := s.run(t)
			text, err := json.Marshal(result)
			must(t, err)

			if got := verdictOf(result); got != s.verdict || !bytes.Contains(text, []byte(s.text)) {
				t.Errorf("got %s, want %s with %q:\n%s", got, s.verdict, s.text, text)
			}
			if s.text == "other bytes" && strings.Contains(fmt.Sprint(result.Agreed), "snapshot 30") {
				t.Errorf("sides that differ have agreed: %q", result.Agreed)
			}
			if bytes.Contains(text, []byte("secret")) != s.shows {
				t.Errorf("the state must show only on request:\n%s", text)
			}
		})
	}
}
