package node

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/internal/crashloop"
)

// openCrashLoop starts the record of deaths, and says if the replica keeps dying in one round. That comes before the
// restore, so that it is in the log however soon the process dies again.
func (env *diskEnvironment) openCrashLoop(p *Parts) error {
	monitor := crashloop.Open(env.dir.File(layout.DeathsFile), p.Logs, p.Commits.Load().Index)
	env.crashLoop.Store(monitor)
	closeLog := p.Close
	p.Close = func() error {
		monitor.Close()
		return closeLog()
	}

	if report := monitor.Report(); report != nil {
		env.logger.Error("this replica keeps dying in the same round, and will run it again", "round", report.Round,
			"calls", strings.Join(report.Calls, ", "), "deaths", report.Deaths, "advice", env.crashAdvice(report))
	}
	return nil
}

// crashAdvice names an import only to a single replica. Another one does not know whether a majority has passed the
// round, whose later writes an import would drop.
func (env *diskEnvironment) crashAdvice(report *CrashLoopReport) string {
	const memory = "the usual cause is a lack of memory: give the replica more, and start it again. "
	if !env.peers.Alone() {
		return memory + "If the other replicas die too, cluster status prints a way back"
	}

	dir := env.cfg.DataDir
	return memory + fmt.Sprintf("Otherwise stop it, and start it with the folder that this command makes, which drops "+
		"round %d and all later ones with their calls: %s --to %d",
		report.Round, Rescue(dir, dir+"-rescued", env.cfg.ClusterID, env.cfg.ID, nil), report.Round-1)
}
