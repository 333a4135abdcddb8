package periodic

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// pollInterval is the precision of the deadlines.
	pollInterval = 100 * time.Millisecond
	// logInterval is the least time between two logged failures of a method in one module.
	logInterval = time.Minute
	// noArguments is the empty list of values in Candid.
	noArguments = "DIDL\x00\x00"
)

// Config connects a scheduler to its replica. All fields are required.
type Config struct {
	// Term returns the term in which the replica leads, or 0.
	Term func() uint64
	// Confirm waits until a new leader's state is up to date.
	Confirm func(context.Context) error
	// Canisters describes the newest state.
	Canisters func() []*fsm.CanisterInfo
	// Submit proposes a message and waits for its result.
	Submit func(context.Context, fsm.Message) (wire.Answer, error)
	Logger *slog.Logger
}

type scheduler struct {
	Config
	running  sync.WaitGroup
	outcomes chan outcome
	// term is the last one that Confirm has confirmed, and programs has the schedule of that term.
	term     uint64
	programs map[fsm.CanisterID]program
}

// program has the jobs of a canister, by method.
type program struct {
	module canister.ModuleHash
	jobs   map[string]*job
}

// job is the state of one periodic method.
type job struct {
	period time.Duration
	// began is when the last call began, and logged when a failure was last logged. Both are zero before the first.
	began, logged time.Time
	isBusy        bool
	// mustRetry is set if the last call got no result.
	mustRetry bool
	// failures counts those since logged.
	failures int
}

// outcome is the end of a call.
type outcome struct {
	job      *job
	canister *fsm.CanisterInfo // as it was when the call began
	method   string
	result   fsm.Result
	err      error
}

// Start starts a scheduler. stop ends it, and waits for its goroutines.
func Start(c Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &scheduler{Config: c, outcomes: make(chan outcome)}
	s.running.Go(func() { s.run(ctx) })
	return func() {
		cancel()
		s.running.Wait()
	}
}

func (s *scheduler) run(ctx context.Context) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.poll(ctx)
		case o := <-s.outcomes:
			s.finish(o)
		}
	}
}

// poll begins the calls that are due.
func (s *scheduler) poll(ctx context.Context) {
	term := s.Term()
	if term == 0 {
		return
	}
	if term != s.term {
		// A leader that still replays its log would see old modules, and programs that have since been stopped.
		if s.Confirm(ctx) != nil {
			return
		}
		s.term = term
		s.programs = nil
	}

	before := s.programs
	s.programs = map[fsm.CanisterID]program{}
	for _, c := range s.Canisters() {
		if c.Program == nil || c.Program.Sections[metadata.PeriodicSection] == nil {
			continue
		}
		p := before[c.ID]
		if p.module != c.Module {
			p = p.upgraded(c)
		}
		s.programs[c.ID] = p

		for method, j := range p.jobs {
			if c.Life == fsm.Running && j.isDue() {
				s.call(ctx, outcome{job: j, canister: c, method: method})
			}
		}
	}
}

// upgraded returns the program for the module of c. Methods that stay periodic keep their jobs.
func (p program) upgraded(c *fsm.CanisterInfo) program {
	next := program{module: c.Module, jobs: map[string]*job{}}
	for method, period := range metadata.ParsePeriods(c.Program.Sections[metadata.PeriodicSection]) {
		if _, isUpdate := slices.BinarySearch(c.Program.Updates, method); !isUpdate {
			continue
		}
		j := p.jobs[method]
		if j == nil {
			j = &job{}
		}
		j.period = period
		j.logged = time.Time{} // the user wants to know whether the edit has helped
		next.jobs[method] = j
	}
	return next
}

func (j *job) isDue() bool {
	wait := j.period
	if j.mustRetry {
		wait = metadata.MinPeriod
	}
	// Rounding to the nearest poll keeps a tick that is slightly early from adding a whole interval to the period.
	return !j.isBusy && time.Since(j.began) >= wait-pollInterval/2
}

// call begins the call that o describes, and sends o to s.outcomes when it has ended.
func (s *scheduler) call(ctx context.Context, o outcome) {
	o.job.isBusy = true
	o.job.began = time.Now()
	s.running.Go(func() {
		answer, err := s.Submit(ctx, fsm.Message{Kind: fsm.KindUpdate, Canister: o.canister.Name, Method: o.method,
			Arg: []byte(noArguments)})
		o.result, o.err = answer.Result, err
		if ctx.Err() != nil { // the select could still choose to report the cancellation as a failure
			return
		}
		select {
		case s.outcomes <- o:
		case <-ctx.Done():
		}
	})
}

// finish ends a call, and logs its failure.
func (s *scheduler) finish(o outcome) {
	j := o.job
	j.isBusy = false
	j.mustRetry = o.err != nil

	// An election, a stop or an upgrade that has overtaken the call is no failure of the method.
	isUnchanged := func(c *fsm.CanisterInfo) bool {
		return c.ID == o.canister.ID && c.Module == o.canister.Module && c.Life == fsm.Running
	}
	reason := o.failure()
	if reason == "" || s.Term() != s.term || !slices.ContainsFunc(s.Canisters(), isUnchanged) {
		return
	}

	j.failures++
	if time.Since(j.logged) >= logInterval {
		inSource := metadata.ParseNames(o.canister.Program.Sections[metadata.NamesSection]).Methods[o.method]
		s.Logger.Warn("a periodic call has failed", "program", o.canister.Name, "method", cmp.Or(inSource, o.method),
			"failures", j.failures, "err", reason)
		j.logged = time.Now()
		j.failures = 0
	}
}

// failure returns the reason why the call has failed, or "".
func (o *outcome) failure() string {
	if o.err != nil {
		return o.err.Error()
	}
	switch status := o.result.Status.String(); callresult.Of(status, o.result.Reply, nil) {
	case callresult.Failed:
		firstLine, _, _ := strings.Cut(o.result.Text, "\n") // the program's log has the stack
		return status + ": " + strings.TrimPrefix(firstLine, "canister trapped: ")
	case callresult.ErrorReply:
		return calltext.Error(o.result.Reply)
	}
	return ""
}
