package process

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// DefaultMaxBytes limits the resident memory of a process.
const DefaultMaxBytes = 4 << 30

// Config describes a process.
type Config struct {
	// Binary is the test binary, and WorkDir its working directory.
	Binary, WorkDir string
	// Dir is the only directory in which it may write. Folder is the part of that for the machine.
	Dir, Folder string
	Output      io.Writer
	// MaxBytes, unless it is 0, replaces DefaultMaxBytes. The limit of disk follows it.
	MaxBytes uint64
	// Files become the descriptors from protocol.RestoreFD on. They must stay open until Stop.
	Files []*os.File
	// OtherInit gives package initialization an earlier clock and other seeds of package maphash. Its random numbers
	// and map order differ in any two processes. It also keeps each sync.Pool empty. Calls, TestMain and the
	// initialization of test files read the usual sources.
	OtherInit bool
	// VariesFixtures treats TestMain and the initialization of test files like that of other files.
	VariesFixtures bool
	// FixtureJumps is the protocol.Fixtures.Jumps of the binary's first process, or "" for that process.
	FixtureJumps string
	// OnChange is as in sandbox.Command.
	OnChange func(sandbox.Change) sandbox.Answer
}

// Ended is the error of a call that has got no response.
type Ended struct {
	// Reason is the end of a sentence about the call, such as "did not return within 10s".
	Reason string
	// Crashed is set if the process has ended by itself, and Hung if a call has reached its time limit.
	Crashed, Hung bool
	// Blocked is set for a call that has hung while it waited.
	Blocked *protocol.Blocked
}

func (e *Ended) Error() string { return e.Reason }

// Process is a running test binary.
type Process struct {
	kill   context.CancelCauseFunc
	output *tail

	// exited is closed once the process has ended, and all its responses are delivered. err says why.
	exited chan struct{}
	err    error

	// changing is locked during Config.OnChange. held is Change.Call of the first call that it has held, or zero.
	changing sync.Mutex
	held     [3]uint64

	sending  sync.Mutex
	requests *gob.Encoder

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan *protocol.Response
	denials int
	denied  sandbox.Denial
}

// Start starts a process. If the sandbox fails, the first call returns that error.
func Start(ctx context.Context, c Config) (*Process, error) {
	theirRequests, requests, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	responses, theirResponses, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, theirRequests.Close(), requests.Close())
	}

	ctx, kill := context.WithCancelCause(ctx)
	p := &Process{kill: kill, output: &tail{next: c.Output}, exited: make(chan struct{}),
		requests: gob.NewEncoder(requests), waiting: map[uint64]chan *protocol.Response{}}
	command := p.command(c)
	command.Files = append([]*os.File{theirRequests, theirResponses}, c.Files...)

	delivered := make(chan struct{})
	go func() {
		defer close(delivered)
		p.deliver(responses)
	}()
	go func() {
		defer close(p.exited)
		result, err := sandbox.Run(ctx, command)

		// Without their other ends, both streams fail. Nothing is buffered, so closing them cannot.
		_ = errors.Join(theirRequests.Close(), theirResponses.Close(), requests.Close())
		<-delivered
		_ = responses.Close()
		p.err = cmp.Or(context.Cause(ctx), err, p.explain(result, command.MaxBytes))
	}()
	return p, nil
}

// fixtureClock is the time that test files read at the start of each process. It is recent, so that the certificates
// and tokens that they issue are valid.
var fixtureClock = time.Now()

func (p *Process) command(c Config) sandbox.Command {
	// With one processor, a goroutine that Apply starts cannot run before Apply blocks or returns.
	env := []string{protocol.FolderVariable + "=" + c.Folder, stdlib.FixedSeedsVariable + "=1", "GOMAXPROCS=1",
		"HOME=" + c.Dir, "PATH=" + os.Getenv("PATH")}
	if !c.VariesFixtures {
		env = append(env, fmt.Sprint(protocol.FixtureClockVariable, "=", fixtureClock.UnixNano()),
			protocol.FixtureJumpsVariable+"="+c.FixtureJumps)
	}
	if c.OtherInit {
		env = append(env, stdlib.OtherInitVariable+"=1")
	}

	// Without -test.v, a logger that writes to the test would print nothing.
	args := []string{"-test.run=^" + protocol.Test + "$", "-test.timeout=0", "-test.v"}
	return sandbox.Command{Path: c.Binary, Args: args,
		Dir: c.Dir, WorkDir: c.WorkDir, Output: p.output, EmptyEnv: true, Env: env,
		MaxBytes: cmp.Or(c.MaxBytes, DefaultMaxBytes), Server: true, SkipSync: true, OnDenied: p.noteDenial,
		OnChange: p.notingHold(c.OnChange)}
}

// explain returns the error for a process that has ended without being killed by the judge.
func (p *Process) explain(result sandbox.Result, maxBytes uint64) error {
	if result.OutOfMemory {
		return &Ended{Reason: fmt.Sprintf("used over %d GiB of memory", maxBytes>>30)}
	}
	reason := "ended the process"
	if cause := p.output.cause(); cause != "" {
		reason += " (" + cause + ")"
	}
	return &Ended{Reason: reason, Crashed: true}
}

// deliver passes each response to the call that waits for it.
func (p *Process) deliver(stream io.Reader) {
	responses := gob.NewDecoder(stream)
	for {
		r := new(protocol.Response)
		if err := responses.Decode(r); err != nil {
			return // if the process still runs, its call reaches the time limit
		}

		p.mu.Lock()
		if waiter := p.waiting[r.ID]; waiter != nil {
			delete(p.waiting, r.ID)
			waiter <- r
		}
		p.mu.Unlock()
	}
}

// Call sends a request, and returns its response. If the call hangs, it kills the process.
func (p *Process) Call(r protocol.Request, limit Limit) (*protocol.Response, error) {
	answered := make(chan struct{})
	defer close(answered)
	timer := time.AfterFunc(min(firstLook, limit.Time), func() { p.watch(limit, answered) })
	defer timer.Stop()
	return p.exchange(r)
}

func (p *Process) exchange(r protocol.Request) (*protocol.Response, error) {
	response := make(chan *protocol.Response, 1)
	p.mu.Lock()
	p.lastID++
	r.ID = p.lastID
	p.waiting[r.ID] = response
	p.mu.Unlock()

	p.sending.Lock()
	_ = p.requests.Encode(&r) // this fails only if the process has ended, which has the better error
	p.sending.Unlock()

	select {
	case out := <-response:
		return out, nil
	case <-p.exited:
	}
	if len(response) > 0 {
		return <-response, nil
	}
	return nil, p.err
}

// Stop kills the process, and waits for it.
func (p *Process) Stop() {
	p.kill(&Ended{Reason: "was stopped"})
	<-p.exited
}

func (p *Process) noteDenial(d sandbox.Denial) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.denials++
	p.denied = d
}

// LastDenial returns how many actions the sandbox has denied so far, and the last of them.
func (p *Process) LastDenial() (n int, last sandbox.Denial) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.denials, p.denied
}

// LastOutput returns the last lines that a stopped process has printed.
func (p *Process) LastOutput() []string { return p.output.lastLines() }
