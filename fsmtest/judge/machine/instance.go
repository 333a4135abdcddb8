package machine

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// instance is one result of lockstepFSM. That runs in a test of its own, which lasts as long as the machine.
type instance struct {
	fsm                raft.FSM
	invariants, atRest []property
	// receivers has fsm, and the result of Setup.Also.
	receivers []any
	delivered []delivery
	results   []keptResult
	// closing ends the test, and closed is closed once its cleanups have run.
	closing, closed chan struct{}

	mu sync.Mutex // Apply and Persist overlap
	// unset is the last result of unsetFields.
	unset []string
}

// create calls lockstepFSM.
func (s *server) create(r *protocol.Request, out *protocol.Response) error {
	variables, _ := s.readVariables(time.Time{})
	out.Machine = &protocol.Machine{Variables: variables.Sum}
	s.tempDirs.Store(0)

	in := &instance{closing: make(chan struct{}), closed: make(chan struct{})}
	var value any
	returned := make(chan struct{})
	go in.runTest(func(t *testing.T) {
		defer func() {
			if p := recover(); p != nil {
				out.Panic, out.Stack = fmt.Sprint("panic: ", p), sources.UserFrames(0)
				out.IsPermission = isPermission(p)
			}
		}()
		controlled(r, out, func() { value = s.New(t) })
		if !t.Failed() {
			close(returned)
			<-in.closing
		}
	})

	select {
	case <-returned:
	case <-in.closed: // the test has printed why
		return errors.New("it has failed or skipped its test")
	}
	s.current = in

	fsm, ok := value.(raft.FSM)
	if v := reflect.ValueOf(value); !ok || v.Kind() == reflect.Pointer && v.IsNil() {
		return errors.New("it has returned no raft.FSM")
	}
	in.fsm = fsm
	in.unset = slices.Clone(s.ServerFields)
	in.receivers = []any{fsm}
	if s.Also != nil && s.Also(fsm) != nil {
		in.receivers = append(in.receivers, s.Also(fsm))
	}
	for _, receiver := range in.receivers {
		in.findProperties(receiver, s.Ignored)
	}

	in.describe(out.Machine)
	out.Machine.HasFolder = s.keepsFolders && s.tempDirs.Load() > 0
	return nil
}

// runTest runs body as a top-level test. Unlike a subtest, that has the same name each time, may call Parallel, and
// prints its failure as soon as it ends.
func (in *instance) runTest(body func(*testing.T)) {
	defer close(in.closed)
	matchAll := func(string, string) (bool, error) { return true, nil }
	testing.RunTests(matchAll, []testing.InternalTest{{Name: protocol.Test, F: body}})
}

func (in *instance) close() {
	close(in.closing)
	<-in.closed
}

func (in *instance) describe(m *protocol.Machine) {
	m.Type = strings.TrimPrefix(fmt.Sprintf("%T", in.fsm), "*")
	_, m.IsBatching = in.fsm.(batchingFSM)
	_, m.StoresConfiguration = in.fsm.(configurationStore)
	for _, p := range in.invariants {
		m.Invariants = append(m.Invariants, p.name)
	}
	for _, p := range in.atRest {
		m.AtRest = append(m.AtRest, p.name)
	}
}
