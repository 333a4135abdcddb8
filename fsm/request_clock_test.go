package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

const (
	today = int64(1_800_000_000 * time.Second)
	year  = int64(365 * 24 * time.Hour)

	usualLifetime = int64(4 * time.Minute)
)

// counting returns a request that replies how many such requests have run, itself included.
func (r *replica) counting(name any, expiry int64) Message {
	msg := r.asRequest(name, count+replyCount)
	msg.Extra.Request.Expiry = expiry
	return msg
}

// at applies a round whose leader's clock shows the given time.
func (r *replica) at(clock int64, messages ...Message) []Result {
	return r.apply(&Round{Time: clock, Messages: messages}).Results
}

// idle applies a round each minute from the given time on, until the requests from before are forgotten. It returns the
// time of the last round.
func (r *replica) idle(from int64) int64 {
	for range 8 {
		from += int64(time.Minute)
		r.at(from)
	}
	if n := r.state.requests.count; n > 0 {
		r.t.Fatalf("%d requests are still remembered", n)
	}
	return from
}

func TestRequest_AfterAClockJump(t *testing.T) {
	for rules, want := range map[Rules]Status{Rules4: StatusRefused, Rules5: StatusReplied} {
		r := puppetsUnder(t, rules, "a")
		first := r.counting("first", today+usualLifetime)
		wantNumber(t, r.at(today, first)[0], 1)
		r.at(today + year)
		now := today + int64(10*time.Second)
		results := r.at(now, first, r.counting("second", now+usualLifetime))
		wantStatus(t, results[0], want)
		wantStatus(t, results[1], want)
		if rules == Rules5 {
			wantNumber(t, results[0], 1)
			wantNumber(t, results[1], 2)
			// The table drains while the time of rounds stands still.
			r = r.restored(r.cfg)
			now = r.idle(now)
			wantNumber(t, r.at(now, r.counting("third", now+usualLifetime))[0], 3)
		}
	}
}

func TestRequest_ForgottenDuringAJumpIsRefused(t *testing.T) {
	r := puppetsUnder(t, Rules5, "a")
	first := r.counting("first", today+usualLifetime)
	wantNumber(t, r.at(today, first)[0], 1)
	r.idle(today + year)
	r = r.restored(r.cfg)
	results := r.at(today+1, first, r.counting("second", today+usualLifetime+1))
	if results[0].Status != StatusRefused || results[0].Text != textForgottenExpiry {
		t.Errorf("the repeat: %+v", results[0])
	}
	wantNumber(t, results[1], 2)
}

// The ranges of earlier idle times and of a long jump outnumber the limit. The jump itself must not be merged away.
func TestRequest_AfterManyRangesOfExpiries(t *testing.T) {
	r := puppetsUnder(t, Rules5, "a")
	call := func(now int64) int64 {
		wantStatus(t, r.at(now, r.counting(now, now+usualLifetime))[0], StatusReplied)
		return r.idle(now)
	}
	now := today
	for range maxForgottenRanges + 5 {
		now = call(now + int64(24*time.Hour))
	}
	wrong := now + int64(3*time.Hour)
	for range 10 {
		wrong = call(wrong)
	}
	if n := len(r.state.clock.Forgotten); n != maxForgottenRanges {
		t.Errorf("%d ranges", n)
	}
	call(now + int64(90*time.Minute))
}

func TestAgentTime_GoesBackOnlyAfterALongJump(t *testing.T) {
	r := puppetsUnder(t, Rules5, "a")
	for i, step := range []struct{ clock, want int64 }{
		{today, today},
		{today - clockTolerance, today + 1},
		{today - clockTolerance, today - clockTolerance},
		{today - 100, today - 100}, // it follows the clock until that has caught up
		{today + 100, today + 100},
		{today, today + 101},
	} {
		if r.at(step.clock); r.state.agentTime() != step.want {
			t.Errorf("step %d: agent time is %d ns off", i, r.state.agentTime()-step.want)
		}
	}
}

// Clocks jump back and forth, replicas are restored, and the cluster moves from Rules4 to Rules5, while old requests
// are repeated, mostly when the clock is back within their lifetime. The canister's counter shows every run.
func TestRequest_NeverRunsTwice(t *testing.T) {
	seeds := uint64(6)
	if !longtest.Enabled() {
		seeds = 2
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { repeatUnderClockJumps(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func repeatUnderClockJumps(t *testing.T, random *rand.Rand) {
	const rounds = 1500
	r, move := puppetsUnder(t, Rules4, "a"), random.IntN(rounds/4)
	var sent []Message
	replies := map[RequestID]string{}
	clock, forgotten, cured := today, 0, 0
	for round := range rounds {
		var messages []Message
		switch n := random.IntN(100); {
		case n < 12:
			span := []int64{int64(10 * time.Minute), int64(5 * time.Hour), year}[random.IntN(3)]
			clock += random.Int64N(2*span) - span*3/4
		case n < 24 && len(sent) > 0:
			messages = append(messages, sent[random.IntN(len(sent))])
			clock = messages[0].request().Expiry - random.Int64N(int64(MaxRequestLifetime))
		default:
			clock += random.Int64N(int64(90 * time.Second))
		}
		for range random.IntN(3) {
			sent = append(sent, r.counting(len(sent), clock+random.Int64N(int64(MaxRequestLifetime))))
			messages = append(messages, sent[len(sent)-1], sent[max(0, len(sent)-1-random.IntN(20))])
		}
		if round == move {
			messages = append(messages, Charter{Cluster: ClusterIdentity{1}, Rules: Rules5}.Message())
		}
		random.Shuffle(len(messages), func(i, j int) { messages[i], messages[j] = messages[j], messages[i] })
		for i, result := range r.at(clock, messages...) {
			switch request := messages[i].request(); {
			case result.Text == textForgottenExpiry:
				forgotten++
			case request == nil || result.Status == StatusRefused:
			case replies[request.ID] == "":
				if replies[request.ID] = string(result.Reply); r.state.clock.Behind > 0 {
					cured++
				}
			case replies[request.ID] != string(result.Reply):
				t.Fatalf("round %d: request %.4x ran twice", round, request.ID[:])
			}
		}
		if random.IntN(300) == 0 {
			root := r.Latest().Root
			if r = r.restored(r.cfg); r.Latest().Root != root {
				t.Fatalf("round %d: the restored replica has another root", round)
			}
		}
	}
	if runs := r.count("a"); runs != uint64(len(replies)) {
		t.Errorf("%d runs of %d requests", runs, len(replies))
	}
	if forgotten == 0 || cured == 0 {
		t.Errorf("%d refusals of forgotten expiries, %d runs behind the time of rounds; want both", forgotten, cured)
	}
}
