package playback

import (
	"maps"
	"slices"
)

// A recipe is the beginning of a sequence, up to its first successful call of an update method.
type recipe struct {
	sequence, length int
	// updates counts the successful updates in it.
	updates int
}

// recipes returns the recipes of each method that has some, those with the fewest updates first.
func (s Script) recipes() map[string][]recipe {
	all := map[string][]recipe{}
	for i, sequence := range s {
		updates, seen := 0, map[string]bool{}
		for j, step := range sequence {
			if !step.Succeeded || step.Query {
				continue
			}
			updates++
			if method := step.title(); !seen[method] {
				seen[method] = true
				all[method] = append(all[method], recipe{sequence: i, length: j + 1, updates: updates})
			}
		}
	}

	for _, list := range all {
		slices.SortStableFunc(list, func(a, b recipe) int { return a.updates - b.updates })
	}
	return all
}

// steps returns the successful calls of r.
func (r recipe) steps(s Script) Sequence {
	return slices.DeleteFunc(slices.Clone(s[r.sequence][:r.length]), func(s Step) bool {
		return !s.Succeeded || s.Query && s.Reply == nil
	})
}

// For each method, shortRecipes recipes are shortened. All of them together may rehearse maxShorteningSteps.
const (
	shortRecipes       = 2
	maxShorteningSteps = 20_000
)

// WithShortRecipes returns s with more sequences: for each update method, the few calls that its success needs. On a
// cluster, every needless call takes time, and claims names. rehearse returns the outcomes of calls that run alone.
func (s Script) WithShortRecipes(rehearse func(Sequence) (Sequence, error)) (Script, error) {
	// Shortening repeats a slow call many times, so that has a budget too.
	fuel, slow := int64(repeatFuel), s.slowMethods()
	rehearseQuick := func(steps Sequence) (Sequence, error) {
		if steps.slowFuel(slow) > fuel {
			return nil, nil
		}
		fuel -= steps.slowFuel(slow)
		return rehearse(steps)
	}

	all, recipes := slices.Clone(s), s.recipes()
	for _, method := range slices.Sorted(maps.Keys(recipes)) {
		for _, r := range recipes[method][:min(len(recipes[method]), shortRecipes)] {
			short, err := shorten(r.steps(s), rehearseQuick, maxShorteningSteps/shortRecipes/len(recipes))
			if err != nil {
				return nil, err
			}
			if short == nil {
				continue
			}
			if test := s[r.sequence]; test.isTest() {
				short.MarkAsTest()
				if !test.isLimited() {
					short.LiftLimits()
				}
			}
			all = append(all, short)
		}
	}
	return all, nil
}

// shorten drops calls while all others still succeed, and rehearses at most budget steps. It returns nil if no call can
// go.
func shorten(steps Sequence, rehearse func(Sequence) (Sequence, error), budget int) (short Sequence, _ error) {
	failed := func(s Step) bool { return !s.Succeeded }

	// A later call may need an earlier one, so it goes first.
	for i := len(steps) - 2; i >= 0 && budget > 0; i-- {
		fewer := slices.Delete(slices.Clone(steps), i, i+1)
		budget -= len(fewer)
		played, err := rehearse(fewer)
		if err != nil {
			return nil, err
		}
		if len(played) == len(fewer) && !slices.ContainsFunc(played, failed) {
			steps, short = played, played
		}
	}
	return short, nil
}
