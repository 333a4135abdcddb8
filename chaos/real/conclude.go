package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// judge computes the verdict and writes the report. Slow steps are skipped once ctx ends.
func (r *run) judge(ctx context.Context, result Result) (Result, error) {
	r.readers.Wait()
	result.Verdict = r.suite.Finish(ctx)
	for _, f := range result.Verdict.Faults {
		if f.Struck > 0 {
			result.Struck++
		}
	}
	if r.command != nil { // a fault of the plan strikes once in each repetition
		result.Struck = int(r.effective.Load())
	}
	var err error
	if result.Verdict.Judgement == verdict.Violation {
		r.explain(ctx, &result.Verdict)
		err = r.keepData()
	}
	return result, errors.Join(err, r.report.Finish(result.Verdict))
}

// keepData moves the replicas' folders to the report.
func (r *run) keepData() error {
	to := filepath.Join(r.Dir, DataFolder)
	if err := r.scratch.Keep(); err != nil {
		return fmt.Errorf("keep the replicas' data: %w", err)
	}
	if err := os.Rename(r.data, to); err == nil {
		return nil
	}
	err := os.CopyFS(to, os.DirFS(r.data)) // the rename may have crossed file systems
	if err != nil {
		return fmt.Errorf("keep the replicas' data: %w", err)
	}
	return nil
}

// DataFolder is the report's subdirectory for the replicas' data, which is kept after a violation.
const DataFolder = "data"

// cleanUp stops all processes and connections, and removes the replicas' data unless keepData has kept it.
func (r *run) cleanUp() error {
	r.command.close()
	for _, m := range r.members {
		m.close()
	}
	if r.net != nil {
		r.net.Close()
	}
	if r.remote != nil {
		r.remote.Close()
	}
	if r.inspector != nil {
		r.inspector.Close()
	}
	if r.caller != nil {
		r.caller.close()
	}
	r.readers.Wait()
	if r.report != nil {
		_ = r.report.Close() // already closed unless the run failed earlier
	}
	if r.scratch == nil {
		return nil
	}
	return r.scratch.Remove()
}

// parameters returns the plan's settings for the report.
func parameters(p *plan.Plan) []history.Parameter {
	out := []history.Parameter{
		{Name: "workload", Value: fmt.Sprintf("%s, %d clients, %g messages a second", p.Workload.Name, p.Workload.Clients, p.Workload.Rate)},
		{Name: "time", Value: fmt.Sprintf("%v with faults, up to %v quiet", p.Time.Run, p.Time.Quiet)},
	}
	if p.Cluster.TLS {
		out = append(out, history.Parameter{Name: "security", Value: "TLS on both ports, tokens for clients"})
	}
	if share := p.Workload.Streams; share > 0 {
		out = append(out, history.Parameter{Name: "streams", Value: fmt.Sprintf("%.0f%% of the clients", 100*share)})
	}
	if share := p.Workload.Library; share > 0 {
		out = append(out, history.Parameter{Name: "Go client", Value: fmt.Sprintf("%.0f%% of the clients", 100*share)})
	}
	if rate := p.Workload.Inspections; rate > 0 {
		out = append(out, history.Parameter{Name: "inspections", Value: fmt.Sprintf("%g a second", rate)})
	}
	for i, o := range p.Replicas {
		text := replicahooks.OptionsText(o.Tracker, o.Opt, o.Checkpoint)
		if text == "" {
			text = "defaults"
		}
		out = append(out, history.Parameter{Name: fmt.Sprintf("replica %d", i+1), Value: text})
	}
	return out
}
