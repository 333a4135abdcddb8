package logfile

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// parseSequence returns the entries of a sequence, with the indexes that a module gives them. A log has no place for
// the other steps, such as queries and waits, and a reference keeps its saved value.
func parseSequence(name string, text []byte) (*File, error) {
	s, err := sequence.NewFSMCodec().Parse(name, text)
	if err != nil {
		return nil, err
	}

	f := &File{Name: name, Clock: defaultClock, FromSequence: true}
	if s.FailOn.Has(sequence.ProblemTrap) {
		f.Problem = fsmlog.Traps
	}
	if f.Entries, err = entriesOf(s.Steps); err != nil {
		return nil, fmt.Errorf("%s: this sequence was saved for WebAssembly, and is no log of a raft.FSM: %w", name, err)
	}
	return f, nil
}

func entriesOf(steps []sequence.Step) (entries []fsmlog.Entry, _ error) {
	var machine string
	var last uint64
	next := uint64(metadata.FirstIndex)

	for _, s := range steps {
		if s.Action != sequence.Call || s.Method != metadata.ApplyExport && s.Method != metadata.SkipExport {
			continue
		}
		if machine != "" && s.Canister != machine {
			return nil, fmt.Errorf("it calls both %s and %s", machine, s.Canister)
		}
		machine = s.Canister

		args, err := candid.Args(s.Arg)
		if err != nil || len(args) != 1 {
			return nil, fmt.Errorf("a call of %s does not have one argument", s.Method)
		}

		if s.Method == metadata.SkipExport {
			if index, err := args[0].Nat(); err == nil && index.Uint64() > last {
				next = index.Uint64()
				last = next - 1
			}
			continue
		}

		data, err := args[0].Blob()
		if err != nil {
			return nil, fmt.Errorf("the argument of %s: %w", s.Method, err)
		}
		if len(entries)+max(s.Times, 1) > maxEntries {
			return nil, errTooManyEntries
		}
		for range max(s.Times, 1) {
			entries = append(entries, fsmlog.Entry{Index: next, Term: metadata.Term, Data: data})
			last = next
			next++
		}
	}

	if entries == nil {
		return nil, errors.New("it does not call Apply")
	}
	return entries, nil
}
