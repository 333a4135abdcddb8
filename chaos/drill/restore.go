package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
	archives "github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// RestoreConfig configures Restore.
type RestoreConfig struct {
	// Config.Data is the backup file, archive or folder. Config.Nodes may be 1 or more; 0 means as many replicas as the
	// source had voters. Load and SizeMiB are not used.
	Config
	// Messages returns the messages to send to the restored canisters, in order. Each method that they call must reply
	// at least once. If Messages is nil or returns none, each query method is called once, and any outcome is accepted.
	Messages func(*workload.State, []workload.Module) ([]workload.Message, error)
	// MaxAge bounds RestoreResult.Age, and MaxTime bounds RestoreResult.FullRedundancy. 0 means no bound.
	MaxAge, MaxTime time.Duration
	// ToRound or ToTime selects an earlier state of an archive or a stopped replica. At most one may be set.
	ToRound uint64
	ToTime  time.Time
}

// restoration holds the state of one call to Restore.
type restoration struct {
	*harness
	config RestoreConfig
	out    RestoreResult
	state  *storedstate.State
	// messages are the messages to send to the restored canisters, in order. required is set if the user chose them;
	// each of their methods must then reply at least once.
	messages []workload.Message
	required bool
}

// Restore rehearses the restore of a backup on a temporary cluster: it verifies the backup, restores and starts all
// replicas, sends messages and compares roots. It leaves nothing behind but the folder that Result.Folder names.
func Restore(ctx context.Context, c RestoreConfig) RestoreResult {
	x := &restoration{config: c, out: RestoreResult{Source: c.Data, Started: time.Now(), MaxAge: c.MaxAge,
		MaxTime: c.MaxTime}}
	var err error
	c.Load = nil
	if x.harness, err = openHarness(ctx, "restore", c.Config); err == nil {
		err = x.run()
	}
	x.out.Result = x.conclude(ctx, "restore", err)
	x.out.Elapsed = time.Since(x.out.Started)
	if x.out.Verdict == verdict.Passed {
		x.out.object(x.objections())
	}
	switch replied, _ := x.out.Replied(); {
	case x.out.Verdict != verdict.Passed:
	case len(x.out.Canisters) == 0:
		x.out.Verdict, x.out.Reason = verdict.Undecided, "it restores, but "+noCanisters
	case replied == 0:
		x.out.Notes = append(x.out.Notes, wording.Record(&x.out, wording.Words(noReply)))
	case x.required:
		for _, note := range onlyErrors(&x.out.Result) {
			x.out.Notes = append(x.out.Notes, wording.Record(&x.out, note))
		}
	}
	return x.out
}

func (x *restoration) run() error {
	for _, p := range []struct {
		name string
		run  func() error
	}{
		{"verify", x.verify},
		{"restore", x.restore},
		{"start", x.firstAnswer},
		{"replicate", x.replicate},
		{"query", x.query},
		{"compare", x.compare},
	} {
		x.step("%s", p.name)
		began := time.Now()
		err := p.run()
		x.out.Phases = append(x.out.Phases, Phase{Name: p.name, Elapsed: time.Since(began), Done: err == nil})
		if err != nil {
			return err
		}
	}
	return x.checkOtherBackups()
}

// checkOtherBackups verifies the backups of an archive, which restores to other moments need. It runs last, since it is
// no part of a restore's time.
func (x *restoration) checkOtherBackups() error {
	if x.state.Archived.IsZero() {
		return nil
	}
	x.progress("verifying the archive's other backups")
	faults, err := archives.CheckBases(x.ctx, x.cfg.Data)
	for _, fault := range faults {
		x.out.Notes = append(x.out.Notes, fault.Error())
		x.state.Corrupt = true
	}
	return err
}

// verify opens the backup or data folder and verifies all of its contents; corruption is a violation. It then chooses
// the messages to send to the restored canisters.
func (x *restoration) verify() (err error) {
	x.state, err = storedstate.Open(x.ctx, x.cfg.Data, storedstate.Options{Scratch: x.folder.Path, Progress: x.progress,
		To: moment.Moment{Round: x.config.ToRound, Time: x.config.ToTime}})
	if storedstate.IsCorrupt(err) {
		return violation("%v", err)
	} else if err != nil {
		return err
	}
	x.out.describe(x.state)
	start, modules, err := StoredLoad(x.state)
	if err != nil {
		return err
	}
	x.out.terms = goterms.Of(modules...)
	x.out.goReplies = map[int]string{}
	if x.config.Messages != nil {
		if x.messages, err = x.config.Messages(start, modules); err != nil {
			return err
		}
	}
	if x.required = len(x.messages) > 0; !x.required {
		x.messages = start.Once(modules, nil, x.cfg.Seed)
	}
	return x.useLoad(&workload.Load{Modules: modules, State: start})
}

func (x *restoration) restore() error {
	if x.out.Nodes = x.config.Nodes; x.out.Nodes == 0 {
		x.out.Nodes = min(x.state.Voters, localcluster.MaxNodes)
	}
	if x.out.Nodes == 0 {
		x.out.Nodes = localcluster.DefaultNodes
	}
	if err := x.found(newNames(x.out.Nodes)); err != nil {
		return err
	}
	return x.importState(x.cfg.Load.State)
}

// firstAnswer starts the replicas and measures the time until the cluster first answers. It sends the first message if
// that is a query, and opens a client session otherwise.
func (x *restoration) firstAnswer() error {
	x.defaults = true
	if err := x.start(x.all()...); err != nil {
		return err
	}
	if _, err := x.leader(); err != nil {
		return err
	}
	if len(x.messages) > 0 && x.messages[0].Query {
		if err := x.ask(&x.messages[0]); err != nil {
			return err
		}
		x.messages = x.messages[1:]
	} else if err := x.write(); err != nil {
		return err
	}
	if x.out.FirstAnswer == 0 {
		x.out.FirstAnswer = time.Since(x.out.Started)
	}
	return nil
}

// write commits a round that changes no canister.
func (x *restoration) write() error {
	ctx, cancel := context.WithTimeout(x.ctx, x.timeout)
	defer cancel()
	if _, err := x.client.OpenSession(ctx); err != nil {
		return errors.Join(x.died(), undecided("the restored cluster accepts no writes: %v", err))
	}
	return nil
}

// replicate commits a write and waits until every replica is a voter and has applied it. It also checks that each
// replica started with the root of the restored state.
func (x *restoration) replicate() error {
	if err := x.write(); err != nil {
		return err
	}
	if err := x.agree(); err != nil {
		return err
	}
	for i, m := range x.members() {
		if x.state.Round > 0 && !x.roots.At(x.state.Round).SeenBy(i) { // no replica reports a root before round 1
			return undecided("%s does not report its root of round %d, which it was restored to", m.ID, x.state.Round)
		}
	}
	x.out.FullRedundancy = time.Since(x.out.Started)
	return nil
}

// query sends the remaining messages to the restored canisters, sampling their invariants after each. It then checks
// all their properties on the final state.
func (x *restoration) query() error {
	x.sampleProperties()
	for i := range x.messages {
		x.progress(fmt.Sprintf("message %d of %d, %s", i+1, len(x.messages), x.messages[i].Title()))
		if err := x.ask(&x.messages[i]); err != nil {
			return err
		}
		x.sampleProperties()
	}
	return x.judgeProperties()
}

// ask sends a message and records its answer. A query that replied is repeated on the other replicas.
func (x *restoration) ask(m *workload.Message) error {
	response, err := x.send(m)
	if err == nil && x.out.FirstAnswer == 0 {
		x.out.FirstAnswer = time.Since(x.out.Started)
	}
	ended, reason := x.calls.count(m, &response, err)
	x.keepGoReply(m, &response)
	x.out.keep(m, Answer{Ended: ended, Text: x.replyText(m, &response, reason)})
	if died := x.died(); died != nil {
		return died
	}
	if call, ok := errors.AsType[*node.CallError](err); err != nil && (!ok || call.Code < 400 || call.Code >= 500) {
		return undecided("%s got no answer: %v", m.Title(), err)
	}
	isComparable := err == nil && m.Query && response.Status == fsm.StatusReplied && !response.IsRandom
	if !isComparable {
		return nil
	}
	return x.askEach(m, &response)
}

// askEach sends the query m to every other replica, and returns a violation if one answers differently from want at the
// same round. It skips replicas that do not answer or are at another round.
func (x *restoration) askEach(m *workload.Message, want *node.Response) error {
	ctx, cancel := context.WithTimeout(node.WithCaller(x.ctx, m.Caller), x.timeout)
	defer cancel()
	for _, replica := range x.members() {
		if replica.ID == want.Node {
			continue
		}
		got, err := x.client.QueryStale(ctx, replica.HTTP, fsm.Query{Canister: m.Canister, Method: m.Method, Arg: m.Arg})
		if err != nil || got.Round != want.Round {
			continue
		}
		if got.Status != want.Status || !bytes.Equal(got.Reply, want.Reply) {
			return violation("%s and %s answer %s differently after round %d", want.Node, replica.ID, m.Title(), got.Round)
		}
		x.out.RepliesCompared++
	}
	return nil
}

// compare waits until the restored replicas agree on a root, and then verifies their roots by replaying the log.
func (x *restoration) compare() error {
	if err := x.agree(); err != nil {
		return err
	}
	return x.verifyRoots()
}

// unanswered describes the first method that was called but never replied, with the reason. It returns nothing if
// every method replied.
func unanswered(result *Result) wording.Text {
	for _, c := range result.Calls {
		if !slices.ContainsFunc(result.Calls, func(other check.CallCount) bool {
			return other.Method == c.Method && other.Ended == fsm.StatusReplied.String()
		}) {
			answer := wording.Answer(strings.TrimSuffix(c.Ended+": "+c.Reason, ": "))
			return wording.Format("%s did not reply: %s", wording.Method(c.Method), answer)
		}
	}
	return nil
}

// onlyErrors returns a note for each method whose replies were all errors. The user may expect that, so it is no
// objection. But it is also how a query for a known key shows that the backup lacks it.
func onlyErrors(result *Result) (notes []wording.Text) {
	for _, c := range result.Calls {
		if c.Ended == fsm.StatusReplied.String() && c.Errors == c.Calls {
			notes = append(notes,
				wording.Format("%s only returned errors, which does not fail the drill", wording.Method(c.Method)))
		}
	}
	return notes
}

// objections returns the reasons why a completed restore still fails the drill.
func (x *restoration) objections() (reasons []string) {
	if x.state.Corrupt {
		reasons = append(reasons, "parts of the source are corrupt or unreadable, and only the rest was restored")
	}
	// The folder of a running replica is a usual source of a drill, and is whole once that replica has stopped.
	if omits := x.state.Omits; !x.state.Corrupt && (omits.Unread || omits.Lost) {
		reasons = append(reasons, "the restored state may lack acknowledged writes, so a real restore would be refused")
	}
	if x.state.Differs > 0 {
		reasons = append(reasons, fmt.Sprintf("from round %d on, the restored state is not the cluster's", x.state.Differs))
	}
	if method := unanswered(&x.out.Result); x.required && len(method) > 0 {
		reasons = append(reasons, method.String())
	}
	return append(reasons, x.out.missedBounds()...)
}
