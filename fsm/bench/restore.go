package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Restored is what RestoreChild measured.
type Restored struct {
	// RestoreMS is the time from opening the checkpoint store until the state is restored. FirstMS is the time from the
	// same start until the first message has run. Both are in milliseconds.
	RestoreMS float64 `json:"restore_ms"`
	FirstMS   float64 `json:"first_ms"`
	// Before is the process's resident memory before the restore. Anonymous and Mapped are the increases in anonymous
	// and file-backed resident memory by the end of the first message. All are in bytes.
	Before    uint64 `json:"before"`
	Anonymous uint64 `json:"anonymous"`
	Mapped    uint64 `json:"mapped"`
	// Files is the number of page files of the largest memory.
	Files int `json:"files"`
}

// RestoreChild restores the newest checkpoint in a store's directory, runs one message that writes ten pages, and
// returns the measurements. It should run in a fresh process. Compiled modules are in the sibling directory "modules".
func RestoreChild(dir string) (r *Restored, err error) {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: filepath.Join(filepath.Dir(dir), "modules")})
	if err != nil {
		return nil, err
	}
	defer engine.Close()
	m, err := fsm.New(fsm.Config{Engine: engine, ProveRestored: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	anonymous, mapped, err := resident()
	if err != nil {
		return nil, err
	}
	r = &Restored{Before: anonymous + mapped}
	start := time.Now()
	s, err := snapshot.OpenStore(snapshot.Config{Dir: dir, Hashing: fsm.Hashing(), VerifyOnOpen: snapshot.VerifyOnUse, Merge: snapshot.MergeWhenAsked})
	if err != nil {
		return nil, err
	}
	metas, err := s.List()
	if err != nil || len(metas) == 0 {
		return nil, errors.Join(fmt.Errorf("no checkpoint in %s", dir), err)
	}
	checkpoint, err := s.OpenCheckpoint(metas[0].ID)
	if err != nil {
		return nil, err
	}
	for _, memory := range checkpoint.Memories {
		r.Files = max(r.Files, len(memory.Layers))
	}
	if err := errors.Join(m.RestoreCheckpoint(checkpoint), checkpoint.Close()); err != nil {
		return nil, err
	}
	r.RestoreMS = millis(time.Since(start))
	result, err := m.ApplyRound(metas[0].Index+1, &fsm.Round{Time: 1 << 60, Messages: []fsm.Message{message("memory", "sparse", "pages=10 seed=1")}})
	r.FirstMS = millis(time.Since(start))
	if err != nil {
		return nil, err
	}
	if got := result.Results[0]; got.Status != fsm.StatusReplied {
		return nil, fmt.Errorf("first message: %s: %s", got.Status, got.Text)
	}
	a, f, err := resident()
	r.Anonymous, r.Mapped = a-min(a, anonymous), f-min(f, mapped)
	return r, err
}

// resident reads the process's resident memory.
func resident() (anonymous, mapped uint64, err error) {
	text, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(text)) {
		var kib uint64
		if n, _ := fmt.Sscanf(line, "RssAnon: %d kB", &kib); n == 1 {
			anonymous += kib << 10
		}
		if n, _ := fmt.Sscanf(line, "RssFile: %d kB", &kib); n == 1 {
			mapped += kib << 10
		}
		if n, _ := fmt.Sscanf(line, "RssShmem: %d kB", &kib); n == 1 {
			anonymous += kib << 10
		}
	}
	return anonymous, mapped, nil
}

// restoresMeasured is the number of processes that restore each state, in sequence.
const restoresMeasured = 9

// pieceMiB is the amount written between checkpoints while a large state is built. It bounds memory use outside the
// page cache.
const pieceMiB = 128

// agedShare is the share of its pages that an aged state has rewritten: one in so many, at random.
const agedShare = 20

// areaPages is the most that the canister writes. It leaves room for its own data below the 4 GiB that it can address.
const areaPages = 1<<20 - 512

// restores measures processes that restore states of several sizes, before and after scattered writes.
func (b *run) restores() error {
	if len(b.config.RestoreCommand) == 0 {
		return nil
	}
	var smallest float64
	for i, size := range b.config.Restore {
		b.config.Progress(fmt.Sprintf("restoring %d MiB", size))
		dir, err := b.makeState(size)
		if err != nil {
			return fmt.Errorf("make a state of %d MiB: %w", size, err)
		}
		r, err := b.restoreOften(dir)
		if err != nil {
			return err
		}
		if i == 0 {
			smallest = r.FirstMS
		}
		f := r.figure(fmt.Sprintf("restore of %d MiB to its first message", size))
		f.Goal = "50 ms, 64 MiB resident"
		f.Met = r.FirstMS <= 50 && r.Anonymous+r.Mapped <= 64<<20 && r.FirstMS <= 1.5*smallest
		if i > 0 {
			f.Measured += fmt.Sprintf("; %.2fx of %d MiB", r.FirstMS/smallest, b.config.Restore[0])
			f.Goal += fmt.Sprintf(", 1.5x of %d MiB", b.config.Restore[0])
		}
		b.figure(f)
		if err := b.age(size); err != nil {
			return fmt.Errorf("rewrite pages of %d MiB: %w", size, err)
		}
		if r, err = b.restoreOften(dir); err != nil {
			return err
		}
		b.figure(r.figure(fmt.Sprintf("the same after random writes to 1 page in %d", agedShare)))
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return nil
}

// age rewrites random pages of the state that makeState has made, as a map does, and takes another checkpoint.
func (b *run) age(size int) (err error) {
	m, err := b.newMachine("restore")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.close()) }()
	if err := m.again(); err != nil {
		return err
	}
	area := min(size<<8, areaPages)
	if err := m.apply(message("memory", "random", fmt.Sprintf("area=%d pages=%d seed=2", area, area/agedShare))); err != nil {
		return err
	}
	if err := m.checkpoint(); err != nil {
		return err
	}
	_, err = m.checkpoints.Merge()
	return err
}

// restoreOften returns the measurements of the last of several restores, with the median times.
func (b *run) restoreOften(dir string) (r *Restored, err error) {
	var first, restored []time.Duration
	for range restoresMeasured + 1 { // the first fills the module cache
		if r, err = b.restoreOnce(dir); err != nil {
			return nil, err
		}
		first, restored = append(first, time.Duration(r.FirstMS*1e6)), append(restored, time.Duration(r.RestoreMS*1e6))
	}
	r.FirstMS, r.RestoreMS = millis(median(first[1:])), millis(median(restored[1:]))
	return r, nil
}

func (r *Restored) figure(work string) display.Figure {
	return display.Figure{Work: work,
		Measured: fmt.Sprintf("%.1f ms, %.1f of them without the message; %d files; %d MiB resident", r.FirstMS, r.RestoreMS,
			r.Files, (r.Anonymous+r.Mapped)>>20),
		Values: map[string]float64{"ms": r.FirstMS, "anonymous": float64(r.Anonymous), "mapped": float64(r.Mapped),
			"restore ms": r.RestoreMS, "files": float64(r.Files)}}
}

func (b *run) restoreOnce(dir string) (*Restored, error) {
	command := append(b.config.RestoreCommand[1:len(b.config.RestoreCommand):len(b.config.RestoreCommand)], dir)
	c := exec.CommandContext(b.ctx, b.config.RestoreCommand[0], command...)
	c.Stderr = os.Stderr
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("process that restores %s: %w", dir, err)
	}
	r := &Restored{}
	if err := json.Unmarshal(out, r); err != nil {
		return nil, fmt.Errorf("process that restores %s: %w", dir, err)
	}
	return r, nil
}

// makeState creates a store with a checkpoint of a canister that has written size MiB. It builds the state in pieces,
// with a checkpoint and a merge after each, so that the page files are like those of a canister that grew on a node.
func (b *run) makeState(size int) (dir string, err error) {
	m, err := b.newMachine("restore")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, m.close()) }()
	if err := m.install("memory"); err != nil {
		return "", err
	}
	for at := 0; at < size; at += pieceMiB {
		pages := min(min(pieceMiB, size-at)<<8, areaPages-at<<8)
		err := m.apply(message("memory", "sequential", fmt.Sprintf("area=%d pages=%d at=%d seed=%d", at<<8+pages, pages, at<<8, at+1)))
		if err != nil {
			return "", err
		}
		if err := m.checkpoint(); err != nil {
			return "", err
		}
		if _, err := m.checkpoints.Merge(); err != nil {
			return "", err
		}
		if err := m.again(); err != nil {
			return "", err
		}
	}
	return m.dir, nil
}

// again restores the machine from its newest checkpoint, so that its pages are mapped from files and no longer take
// anonymous memory.
func (m *machine) again() error {
	metas, err := m.checkpoints.List()
	if err != nil {
		return err
	}
	_, reader, err := m.checkpoints.Open(metas[0].ID)
	if err != nil {
		return err
	}
	m.index = metas[0].Index
	return m.Restore(reader)
}
