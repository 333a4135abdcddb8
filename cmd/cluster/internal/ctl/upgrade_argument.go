package ctl

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
	"github.com/lockstep-raft/lockstep/internal/run/dryrun"
	"github.com/lockstep-raft/lockstep/node"
)

// runWithArgument is like run for a Go package, and then names the fields that --arg sets in New to no effect.
func (u *upgrader) runWithArgument(ctx context.Context, msg fsm.Message, setStep func(string)) error {
	var oldArgument []byte
	errOld := u.withGoState(ctx, func(s *gostate.State) (err error) {
		oldArgument, err = s.Argument()
		return err
	})
	if err := u.run(ctx, msg); err != nil {
		return err
	}

	setStep("checking the effect of --arg")
	var fields []string
	config := dryrun.Config{Module: u.module, Upgrade: msg, Now: time.Now()}
	err := dryrun.WithArgumentEffect(config, oldArgument, func(effect *dryrun.ArgumentEffect) error {
		return u.withGoState(ctx, func(s *gostate.State) (err error) {
			if fields, err = effect.Overridden(s); err == nil && effect.Incomplete != "" {
				return errors.New(effect.Incomplete)
			}
			return err
		})
	})

	if len(fields) > 0 {
		u.warn("--arg has no effect on " + strings.Join(fields, ", ") + ": the saved state overrides New. " +
			"Set the value in a migration or a method")
	}
	if err := cmp.Or(errOld, err); err != nil {
		u.warn("could not check whether the saved state overrides --arg: " + err.Error())
	}
	return nil
}

// withGoState calls use with the newest state of the program, which is a Go package.
func (u *upgrader) withGoState(ctx context.Context, use func(*gostate.State) error) error {
	return u.withHeldState(ctx, node.NewestRound, func(ctx context.Context, held *node.HeldState) error {
		found, err := readCanister(ctx, held, u.module.Name)
		if err != nil {
			return err
		}
		module, err := readModule(ctx, held, found.CanisterContents)
		if err != nil {
			return err
		}
		program, err := gostate.ReadProgram(module)
		if err != nil {
			return err
		}

		state, err := program.Open(heldHeap(ctx, held, found))
		if err != nil {
			return err
		}
		return use(state)
	})
}

// heldHeap returns a canister's memory. Settings take few pages, so it fetches only those around each that is read.
func heldHeap(ctx context.Context, held *node.HeldState, c *inspectedCanister) gostate.Memory {
	runs := map[uint64][][]byte{} // by their first page
	return gostate.Memory{Pages: c.heapPages, ReadPage: func(page uint64, buf []byte) (err error) {
		first := page - page%pagesPerRead
		if runs[first] == nil {
			var numbers []uint64
			for n := first; n < min(first+pagesPerRead, c.heapPages); n++ {
				numbers = append(numbers, n)
			}
			if runs[first], err = held.Pages(ctx, c.Memory, numbers); err != nil {
				return err
			}
		}
		clear(buf[copy(buf, runs[first][page-first]):]) // a zero page is empty
		return nil
	}}
}
