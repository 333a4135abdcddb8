package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// checkSeeds validates --seeds, --shard and --budget, and returns the range of seeds, which is zero without a batch.
func (o *chaosOptions) checkSeeds(given []string) (seeds campaign.Range, err error) {
	budgeted, sharded := slices.Contains(given, "budget"), slices.Contains(given, "shard")
	errs := []error{o.shard.Parse(sharded)}
	wrong := func(holds bool, text string) {
		if holds {
			errs = append(errs, errors.New(text))
		}
	}
	wrong(budgeted && o.budget <= 0, fmt.Sprintf("--budget %v: use a positive duration", o.budget))
	if o.seeds == "" {
		wrong(budgeted, "--budget runs many seeds: it does not go with --seed, --plan or an empty --seeds")
		wrong(sharded && !budgeted, "--shard is for --seeds or --budget")
		return seeds, errors.Join(errs...)
	}
	seeds, err = campaign.ParseRange(o.seeds)
	wrong(seeds.Open && !budgeted, fmt.Sprintf("invalid --seeds %q: want FIRST-LAST, or add --budget", o.seeds))
	wrong(o.shrink, "--shrink takes one plan: --seed or --plan")
	return seeds, errors.Join(append(errs, err)...)
}

// cause names what a run that did not pass has in common with similar ones. It returns "" for a run that passed, or
// only tested too little.
func (r *chaosRun) cause() string {
	v := &r.Verdict
	switch {
	case v.Judgement == verdict.Agreed && r.Differs != "":
		return campaign.Unrepeatable
	case v.Judgement == verdict.HarnessError:
		return "the run could not be executed"
	case v.Judgement == verdict.Violation:
		return r.violationCause()
	case v.Judgement == verdict.Agreed || (v.Untested && r.Differs == ""):
		return ""
	case v.Untested:
		return campaign.Unrepeatable
	case r.Interrupted:
		return "interrupted"
	}
	if i := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.State == check.Open }); i >= 0 {
		return v.Findings[i].Checker
	}
	return "not everything could be checked"
}

// violationCause returns the check that failed first, with the false property or the known defects of raft.
func (r *chaosRun) violationCause() string {
	name := cmp.Or(r.Verdict.Leading, "violation")
	if property := r.falseProperty(); len(property) > 0 {
		name += ": " + property.String()
	}
	for _, defect := range r.Causes {
		name += ", because of " + string(defect)
	}
	return name
}

// falseProperty returns the title of the property whose violation was found first, or nothing.
func (r *chaosRun) falseProperty() wording.Text {
	for _, f := range r.Verdict.Findings {
		leads := f.Checker == check.Properties && f.Checker == r.Verdict.Leading
		if v := f.Violation; leads && v != nil && len(v.Evidence) > 0 {
			title, _, _ := strings.Cut(v.Evidence[0].Text, " ")
			return wording.Method(title)
		}
	}
	return nil
}

// recordRun updates the shard's summary, if it has one, after a run of b.
func (b *batch) recordRun(r *chaosRun) {
	s := b.shard.Summary
	if s == nil {
		return
	}
	s.SetBatch(&b.sum)
	s.Reach = b.reach
	s.Next = b.next()
	isNew := false
	if cause := r.cause(); cause != "" {
		e := campaign.Example{Seed: r.Plan.Seed, Again: r.Rerun}
		sentence, judgement := r.sentence(), r.Verdict.Judgement
		if cause == campaign.Unrepeatable {
			sentence, judgement = wording.Verbatim(r.Differs), verdict.Undecided
		}
		if r.page() != "" {
			e.Report = filepath.Join(seedDir(e.Seed), report.PageFile)
		}
		isNew = s.AddFinding(wording.Within(cause, r.falseProperty()), sentence, judgement, e)
	}
	s.Progress(isNew)
}
