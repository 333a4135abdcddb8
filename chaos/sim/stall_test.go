package sim

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// A run is not ended while its virtual time advances, however slowly. It is ended once that time stands still.
func TestSlowRunIsNoStall(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), heartbeatName))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	synctest.Test(t, func(t *testing.T) {
		const timeout, ticks = time.Minute, 50
		h, began := heartbeat{to: file}, time.Now()
		go func() {
			for i := range 2 * ticks {
				h.tick(time.Duration(min(i, ticks)) * heartbeatEvery)
				time.Sleep(timeout / 2)
			}
		}()
		stalled := awaitStall(file, timeout, nil)
		if idle := time.Since(began) - ticks*timeout/2; !stalled || idle < timeout || idle > timeout+time.Second {
			t.Errorf("stalled = %v after %v without progress, want true after %v", stalled, idle, timeout)
		}
		time.Sleep(ticks * timeout)
	})
}

const spinsWhenHealed = "spins-when-healed"

func init() {
	testSeams[spinsWhenHealed] = func() *Seams {
		return &Seams{Event: func(e *history.Event) bool {
			for e.Kind == history.Healed {
				runtime.Gosched()
			}
			return true
		}}
	}
}

func TestStalledRunIsEnded(t *testing.T) {
	longtest.Require(t, "waits for a timeout")
	shared := testPool(t)
	job := Job{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=1s quiet=10s\nworkload name=small clients=1\n"+
		"replica 1\nreplica 2\n")}
	agree(t, shared.Run(t.Context(), job)) // compiles the modules
	job.Plant = spinsWhenHealed
	o := (&Pool{Dir: shared.Dir, Modules: shared.Modules, stallTimeout: time.Second}).Run(t.Context(), job)
	if o.Result.Verdict.Judgement != verdict.HarnessError || !strings.Contains(o.Err.Error(),
		"virtual time stood still") {
		t.Errorf("%s", o.Result.Verdict.Sentence)
	}
}

// The child reports progress while it runs and while it replays the log, when virtual time has stopped.
func TestChildSendsHeartbeats(t *testing.T) {
	o := Outcome{Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=1s quiet=10s\n"+
		"workload name=small clients=1 rate=200\nreplica 1\n")}
	d, err := testPool(t).newChildDir(&o, request{Plan: o.Plan.String(), Turn: o.Turn.encode()})
	if err != nil {
		t.Fatal(err)
	}
	defer d.remove()
	answer, err := os.Create(filepath.Join(t.TempDir(), "answer"))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Close()
	if output, err := d.command(t.Context(), answer).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	var r reply
	if err := json.NewDecoder(io.NewSectionReader(answer, 0, 1<<20)).Decode(&r); err != nil || r.Error != "" {
		t.Fatal(err, r.Error)
	}
	info, err := d.heartbeats().Stat()
	if rounds := int64(r.Result.Commits); err != nil || rounds < 20 || info.Size() < 2*rounds+5 {
		t.Errorf("%d heartbeats for %d rounds that were applied and replayed; error %v", info.Size(), rounds, err)
	}
}
