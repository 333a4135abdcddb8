package process

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// TestLockstepMachine stands in for package machine. It answers Capture, exits at Close, and ignores all else.
func TestLockstepMachine(t *testing.T) {
	if os.Getenv(protocol.FolderVariable) == "" {
		t.Skip("only Start runs this test")
	}
	requests := gob.NewDecoder(os.NewFile(protocol.RequestFD, ""))
	responses := gob.NewEncoder(os.NewFile(protocol.ResponseFD, ""))

	for {
		var r protocol.Request
		if err := requests.Decode(&r); err != nil {
			return
		}
		switch r.Op {
		case protocol.Capture:
			_ = responses.Encode(protocol.Response{ID: r.ID, Data: r.Data})
		case protocol.Close:
			fmt.Println("the disk is gone")
			os.Exit(1)
		}
	}
}

// start returns a process that has answered one call.
func start(t *testing.T, output io.Writer) *Process {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	p, err := Start(t.Context(), Config{Binary: binary, Dir: dir, Folder: dir, Output: output})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)

	out, err := p.Call(protocol.Request{Op: protocol.Capture, Data: []byte("echo")}, Limit{Time: time.Hour})
	if errors.Is(err, sandbox.ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if err != nil || string(out.Data) != "echo" {
		t.Fatalf("got %+v, %v", out, err)
	}
	return p
}

func TestAnExitEndsTheCall(t *testing.T) {
	var output bytes.Buffer
	_, err := start(t, &output).Call(protocol.Request{Op: protocol.Close}, Limit{Time: time.Hour})
	if end, ok := errors.AsType[*Ended](err); !ok || !end.Crashed || !strings.Contains(end.Reason, "the disk is gone") {
		t.Errorf("got %v, want a crash with its last output", err)
	}
	if got := output.String(); got != "the disk is gone\n" {
		t.Errorf("the output is %q, want it without the lines of package testing", got)
	}
}

func TestAHangEndsTheProcess(t *testing.T) {
	p := start(t, nil)
	for _, op := range []protocol.Op{protocol.Apply, protocol.Capture} {
		_, err := p.Call(protocol.Request{Op: op}, Limit{Time: time.Millisecond})
		if end, ok := errors.AsType[*Ended](err); !ok || !end.Hung {
			t.Errorf("%v: got %v, want a hang", op, err)
		}
	}
}

func TestOtherInitReachesTheProcess(t *testing.T) {
	for _, want := range []bool{false, true} {
		env := new(Process).command(Config{OtherInit: want}).Env
		if slices.Contains(env, stdlib.OtherInitVariable+"=1") != want {
			t.Errorf("with OtherInit %t, the environment is %q", want, env)
		}
	}
}

func TestLocateReturnsWithoutAnAnswer(t *testing.T) {
	if at := start(t, nil).Locate(); at.Lines != nil {
		t.Errorf("got %+v, want no place", at)
	}
}
