package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// Config describes a failed run.
type Config struct {
	// Findings are the results of the run's checks.
	Findings []check.Finding
	// Modules are those that the user has given. The log may have others.
	Modules []workload.Module
	// Cache is the run's folder of compiled modules, or "".
	Cache string
	// Since is the last round before the run, in a cluster that it has continued. No call up to it is shown.
	Since fsm.RoundNumber
	// Private is as in record.Options. It also keeps the state out of the report.
	Private string
	// Report is the folder of the run's report, or "". It gets the state of the failing round.
	Report string
	// Brief leaves out the replay without Raft, which costs the most.
	Brief bool
}

// Diagnosis is the account of a canister's failure.
type Diagnosis struct {
	Canister string
	runner.Account
}

// failure is a false property, as the verdict has it.
type failure struct {
	canister, property string
	round              fsm.RoundNumber
}

// judgedText matches the beginning of the event that records a false property.
var judgedText = regexp.MustCompile(`^(\S+)\.((?:invariant|at_rest)_\S*) `)

// failure returns the run's false property, unless there is none or its canister is known to be no Go program.
func (c *Config) failure() (f failure, found bool) {
	for _, finding := range c.Findings {
		v := finding.Violation
		if finding.Checker != check.Properties || v == nil || len(v.Evidence) == 0 {
			continue
		}
		if match := judgedText.FindStringSubmatch(v.Evidence[0].Text); match != nil {
			m := c.module(match[1])
			return failure{canister: match[1], property: match[2], round: fsm.RoundNumber(v.Round)},
				m == nil || m.IsGoPackage()
		}
	}
	return f, false
}

// Applies reports whether the run may have a diagnosis. It does no work.
func (c *Config) Applies() bool {
	_, found := c.failure()
	return found
}

func (c *Config) module(name string) *workload.Module {
	if i := slices.IndexFunc(c.Modules, func(m workload.Module) bool { return m.Name == name }); i >= 0 {
		return &c.Modules[i]
	}
	return nil
}

var errNotGo = errors.New("the canister is no Go program")

// Run returns the diagnosis of a run, or nil unless a property of a Go program was false. If it fails, the story has
// no steps, and a note says why.
func Run(ctx context.Context, c Config, source Source) *Diagnosis {
	f, found := c.failure()
	if !found {
		return nil
	}

	d := &diagnoser{Config: c, failure: f}
	account, err := d.run(ctx, source)
	switch {
	case err == nil:
	case errors.Is(err, errNotGo) || ctx.Err() != nil || c.module(f.canister) == nil:
		return nil
	default:
		note := fmt.Sprintf("The fields that the calls changed cannot be shown: %v.", err)
		account = runner.Account{Story: &story.Story{Notes: []string{note}}, Obstacle: "the calls are not known"}
	}
	return &Diagnosis{Canister: f.canister, Account: account}
}

// diagnoser holds what the replays of one diagnosis share.
type diagnoser struct {
	Config
	failure
	engine *canister.Engine
	// scratch is a temporary folder for checkpoints.
	scratch string
}

func (d *diagnoser) run(ctx context.Context, source Source) (_ runner.Account, err error) {
	d.engine, err = canister.NewEngine(canister.EngineConfig{CacheDir: d.Cache, OptLevel: canister.OptBaseline})
	if err != nil {
		return runner.Account{}, err
	}
	defer d.engine.Close()
	if d.scratch, err = os.MkdirTemp("", "lockstep-diagnose-"); err != nil {
		return runner.Account{}, err
	}
	defer os.RemoveAll(d.scratch)

	// The first log whose replay fails as the run did is explained. If none does, the first log's error is returned.
	var first error
	for _, l := range source(d.round) {
		r, err := d.replayRounds(ctx, l)
		if err == nil {
			return d.explain(ctx, r), nil
		}
		first = cmp.Or(first, err)

		// The other replicas' logs would end the same way.
		if errors.Is(err, errNotGo) || errors.Is(err, errTooLong) || ctx.Err() != nil {
			break
		}
	}
	return runner.Account{}, cmp.Or(first, fmt.Errorf("no log is left that reaches round %d", d.round))
}

// explain returns the shrunk calls if they fail without Raft, and otherwise the last rounds.
func (d *diagnoser) explain(ctx context.Context, r *replayed) runner.Account {
	whyNot := ""
	switch {
	case r.calls.obstacle != "":
		whyNot = "Its calls cannot be replayed without Raft: " + r.calls.obstacle + ". "
	case !d.Brief:
		account, err := d.shrinkCalls(ctx, r)
		if err == nil {
			account.Story.Notes = append(account.Story.Notes, r.notes...)
			return account
		}
		whyNot = fmt.Sprintf("Its calls cannot be replayed without Raft: %v. ", err)
		if errors.Is(err, errOtherEnd) {
			whyNot = "Without Raft, its calls do not fail in the same way. "
		}
	}

	s := r.story
	s.Summary = whyNot + s.Summary
	s.Notes = append(s.Notes, r.notes...)
	return runner.Account{Story: s, Obstacle: "the calls were not shown to fail by themselves"}
}
