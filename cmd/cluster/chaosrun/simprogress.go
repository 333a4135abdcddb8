package chaosrun

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// simProgressEvery is how often a simulation's history is read, and historyTail how much of its end.
const (
	simProgressEvery = 200 * time.Millisecond
	historyTail      = 32 << 10
)

// simProgress follows a simulation through its history file. The simulation's process takes no part in that, so being
// watched cannot change a run.
type simProgress struct {
	path   string
	length time.Duration // of the plan's faults

	at    time.Duration
	round uint64
}

// follow reports the progress to step until stop is called.
func (p *simProgress) follow(step func(string)) (stop func()) {
	step(p.String())
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for tick := time.Tick(simProgressEvery); ; {
			select {
			case <-tick:
				p.update()
				step(p.String())
			case <-stopping:
				return
			}
		}
	}()
	return func() { close(stopping); <-stopped }
}

// update reads the newest events. It ignores errors: the file may not exist yet, and the lines at both ends of the tail
// may be incomplete.
func (p *simProgress) update() {
	file, err := os.Open(p.path)
	if err != nil {
		return
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return
	}
	tail := make([]byte, historyTail)
	n, _ := file.ReadAt(tail, max(0, info.Size()-historyTail))
	for line := range bytes.Lines(tail[:n]) {
		var e history.Event
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		if p.at = e.At; e.Kind == history.Applied {
			p.round = max(p.round, e.Round)
		}
	}
}

func (p *simProgress) String() string {
	switch {
	case p.at == 0:
		return "starting the simulation"
	case p.at < p.length:
		return fmt.Sprintf("simulated %.1fs of %v, round %d", p.at.Seconds(), p.length, p.round)
	}
	return fmt.Sprintf("simulated %.1fs, round %d: recovery and final checks", p.at.Seconds(), p.round)
}
