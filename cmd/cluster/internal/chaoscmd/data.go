package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/tempdir"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/application"
	"github.com/lockstep-raft/lockstep/internal/storedstate"
	"github.com/lockstep-raft/lockstep/memstore"
)

// dataUsage is the help of --data.
const dataUsage = "start from a copy of the state in this backup file, or in this data directory of a " +
	"replica or cluster"

// registerData adds --data, and the flags that say how a drill calls its canisters.
func (o *ownOptions) registerData(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.data, "data", "", dataUsage)
	f.StringArrayVar(&o.calls, "call", nil,
		"update to send to a canister of --data: '[WEIGHT] [NAME.]METHOD [ARG]'; WEIGHT is its relative frequency, "+
			"NAME its canister (repeatable)")
	f.StringArrayVar(&o.queries, "query", nil, "query to send, in the syntax of --call (repeatable)")
	f.StringVar(&o.workload, "workload", "",
		"JSON Lines file that lists or generates the messages for the canisters of --data (format: "+
			"docs/workloads.md)")
	f.StringVar(&o.caller, "caller", "",
		"principal (caller ID) that calls the canisters of --data (default: 2vxsx-fae, anonymous)")
	f.StringArrayVar(&o.did, "did", nil,
		"Candid interface (.did) file to use instead of the one embedded in a canister of --data; with several "+
			"canisters, NAME=FILE")
	o.registerProperties(c)
}

// checkOutside returns an error if the report directory out, or TMPDIR, is inside the --data directory, which must not
// be modified.
func (o *ownOptions) checkOutside(out string) error {
	source, err := os.Stat(o.data)
	if err != nil || !source.IsDir() {
		// Errors of --data itself are reported when it is opened.
		return nil
	}
	for _, folder := range [][2]string{{"--out", out}, {"TMPDIR", os.TempDir()}} {
		dir, err := filepath.Abs(folder[1])
		for ; folder[1] != "" && err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if info, err := os.Stat(dir); err == nil && os.SameFile(info, source) {
				return fmt.Errorf("%s %s is inside --data, which is only read", folder[0], folder[1])
			}
		}
	}
	return nil
}

// checkData returns an error for flags that conflict with --data or with each other, or that need --data.
func (o *ownOptions) checkData() error {
	switch {
	case len(o.modules) > 0 || len(o.init) > 0:
		return errors.New("--module and --init do not go with --data: its canisters are installed already")
	case o.workload != "" && len(o.calls)+len(o.queries) > 0:
		return errors.New("--workload and --call or --query: choose one")
	case o.data == "" && o.flags() != "":
		return errors.New("--call, --query, --workload, --caller, --did and --limits are for --data")
	}
	return nil
}

// openData copies the state of --data to a temporary folder, and reads the messages for its canisters. The caller must
// call remove, also after an error. Without --data it returns a nil state.
func (o *ownOptions) openData(ctx context.Context, c *cobra.Command) (s *storedstate.State, remove func(), err error) {
	remove = func() {}
	if o.data == "" {
		return nil, remove, nil
	}
	dir, err := tempdir.Make("", "lockstep-state-")
	if err != nil {
		return nil, remove, err
	}
	remove = func() { _ = dir.Remove() } // a later command removes any leftovers
	s, err = storedstate.Open(ctx, o.data, storedstate.Options{Scratch: dir.Path,
		Progress: func(step string) { cli.SetStep(c, step) }})
	if err != nil {
		return nil, remove, fmt.Errorf("--data: %w", err)
	}
	for _, note := range s.Notes {
		fmt.Fprintln(c.ErrOrStderr(), "warning:", note)
	}
	modules, err := s.Modules()
	if err != nil {
		return nil, remove, fmt.Errorf("--data: %w", err)
	}
	err = o.useState(c, s.Start(), modules)
	o.listStored(s.Contents)
	return s, remove, err
}

// useState makes the state s, read from --data, the start of every run. It then reads and checks the --call, --query
// and --workload messages for the state's canisters.
func (o *ownOptions) useState(c *cobra.Command, s *workload.State, modules []workload.Module) (err error) {
	o.state, o.read = s, modules
	switch {
	case len(modules) == 0 && o.workload == "" && len(o.calls)+len(o.queries) == 0:
		return nil
	case len(modules) == 0:
		return fmt.Errorf("%s has no canisters to call", o.data)
	}
	if err := o.describe(c, modules); err != nil {
		return err
	}
	if o.workload != "" {
		o.text, err = cli.ReadLimited(c, o.workload, workload.MaxBytes)
	} else {
		o.parsedCalls, err = application.ParseCalls(o.calls, o.queries, modules)
	}
	if err != nil {
		return err
	}
	load, err := o.stateLoad(1)
	if err != nil || load.Text == nil && o.workload == "" {
		return err
	}
	return o.checkLoad(load)
}

// checkLoad returns an error if a workload calls a canister or method that the state of --data lacks, or has an
// argument that cannot be encoded. It also sets o.noQueries.
func (o *ownOptions) checkLoad(load *workload.Load) error {
	w, err := workload.Parse(strings.NewReader(string(load.Text)), load.Name)
	if err != nil {
		return err
	}
	for _, name := range w.Canisters() {
		if name != fsm.ManagementCanister && !slices.Contains(load.Canisters(), name) {
			return fmt.Errorf("workload %s calls canister %s, and %s has %s", load.Name, name, o.data,
				moduleNames(o.read))
		}
	}
	if w, err = w.For(o.read); err != nil {
		return err
	}
	o.noQueries = len(w.Queries(1, 1)) == 0
	return nil
}

// stateLoad returns the workload of one seed for a run on --data: the initial state and the messages to send.
func (o *ownOptions) stateLoad(seed uint64) (*workload.Load, error) {
	if o.workload != "" {
		return &workload.Load{Name: o.workload, Text: o.text, Modules: o.read, State: o.state}, nil
	}
	return o.state.Draw("calls", o.read, o.parsedCalls, seed)
}

func moduleNames(modules []workload.Module) string {
	return strings.Join((&workload.Load{Modules: modules}).Canisters(), ", ")
}

// openData calls ownOptions.openData, and adds the checks that chaos runs need: the state must have a method to call,
// and must be small enough if the run is simulated.
func (o *chaosOptions) openData(ctx context.Context, c *cobra.Command, out *chaosOutput) (remove func(), err error) {
	s, remove, err := o.own.openData(ctx, c)
	if s == nil || err != nil {
		return remove, err
	}
	if load, err := o.own.stateLoad(1); err != nil || len(load.Text) == 0 {
		return remove, errors.Join(err, fmt.Errorf("%s has no running canister with a method to call", s.Source))
	}
	if (o.sim || !o.real && o.planFile == "") && s.Bytes > sim.MaxStateBytes {
		return remove, fmt.Errorf("%s has %s of state, and a simulation takes at most %s: use --real",
			s.Source, cli.BytesText(s.Bytes), cli.BytesText(sim.MaxStateBytes))
	}
	out.say(stateText(s))
	return remove, nil
}

// stateText describes a state in one line.
func stateText(s *storedstate.State) string {
	return fmt.Sprintf("starting from %s: round %d of %s, root %.12s…, %s", s.Source, s.Round,
		s.Time.Format(time.RFC3339), s.Root, cli.BytesText(s.Bytes))
}

// fitPlan adapts a plan to a large --data state: it lengthens the quiet time after the faults, and replaces the slow
// compare tracker. It is idempotent.
func (o *ownOptions) fitPlan(p *plan.Plan) {
	if !o.state.Large() {
		return
	}
	p.Time.Quiet = max(p.Time.Quiet, min(10*time.Second+o.state.Allowance(), plan.MaxTime))
	for i := range p.Replicas {
		if r := &p.Replicas[i]; r.Tracker == string(memstore.TrackerCompare) {
			r.Tracker = string(memstore.TrackerWholePage)
		}
	}
}
