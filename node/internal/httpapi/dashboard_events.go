package httpapi

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gotrap"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// eventReport is the body of /v1/logs?view=dashboard. Only the dashboard's script may rely on it.
type eventReport struct {
	wire.LogReport
	// Logged has, by their numbers, when the lines with the time of a round were logged.
	Logged map[uint64]time.Time `json:"logged,omitempty"`
	// Replaced has the numbers of the lines that a trap in Lines repeats. Some may have been in an earlier report.
	Replaced []uint64 `json:"replaced,omitempty"`
	// Calls come with the events, since the page keeps few requests open.
	Calls []telemetry.MethodCalls `json:"calls"`
}

func isTrap(l wire.LogLine) bool { return l.Canister != 0 && strings.HasPrefix(l.Text, "trapped in ") }

// events returns the dashboard's view of a report. It changes the report's lines.
func (s *Server) events(report wire.LogReport, packages map[uint64]gotrap.Packages) eventReport {
	replaced := s.joinPanics(report, packages) // first, since it finds a line by its number
	report.Lines = slices.DeleteFunc(report.Lines, func(l wire.LogLine) bool {
		return l.Canister == 0 && wording.IsTrackerNote(l.Text)
	})

	// A replayed round is no news.
	logged := map[uint64]time.Time{}
	for i, l := range report.Lines {
		if l.RoundTime != 0 {
			logged[l.Number] = l.Time
			report.Lines[i].Time = time.Unix(0, l.RoundTime)
		}
	}
	return eventReport{LogReport: report, Replaced: replaced, Logged: logged, Calls: s.cfg.Metrics.Calls.All()}
}

// joinPanics makes one event of each Go panic in a report, and returns the numbers of the lines that these repeat.
func (s *Server) joinPanics(report wire.LogReport, packages map[uint64]gotrap.Packages) (replaced []uint64) {
	if len(packages) == 0 || len(report.Lines) == 0 {
		return nil
	}

	// The runtime prints a panic line by line, so it may begin before the report.
	const lookBack = 1000
	first := report.Lines[0].Number
	log, _ := s.cfg.Logs.From(first - min(first, lookBack))
	texts, numbers := map[uint64][]string{}, map[uint64][]uint64{} // of each program, since its last trap
	for _, l := range log.Lines {
		id := l.Canister
		if !isTrap(l) {
			texts[id] = append(texts[id], strings.TrimSuffix(l.Text, "\n"))
			numbers[id] = append(numbers[id], l.Number)
			continue
		}

		if isReported := first <= l.Number && l.Number < report.Next; isReported && packages[id] != nil {
			text, repeated := packages[id].Event(l.Text, texts[id])
			report.Lines[l.Number-first].Text = cmp.Or(text, l.Text)
			for _, i := range repeated {
				replaced = append(replaced, numbers[id][i])
			}
		}
		texts[id], numbers[id] = nil, nil
	}
	return replaced
}

// packagesFor returns the packages of each Go program by its ID, or nil if lines has no trap or there is no state.
func (s *Server) packagesFor(ctx context.Context, lines []wire.LogLine) map[uint64]gotrap.Packages {
	m := s.backend.Machine()
	if m == nil || !slices.ContainsFunc(lines, isTrap) {
		return nil
	}
	view, err := m.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil
	}
	defer func() { _ = view.Release() }() // the log must be readable even if the machine fails

	packages := map[uint64]gotrap.Packages{}
	for _, c := range view.Canisters() {
		if c.Program == nil {
			continue
		}
		if paths, isGo := c.Program.Metadata(program.GoMetadata); isGo {
			packages[uint64(c.ID)] = strings.Fields(string(paths))
		}
	}
	return packages
}
