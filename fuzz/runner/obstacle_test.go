package runner

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

func TestAdviceNamesTheObstacle(t *testing.T) {
	// Each method is its name and its errors, in the order of the checks that return them.
	for _, tc := range []struct {
		name    string
		methods []string
		want    string
	}{
		{"most paths", []string{"a x", "b p q r", "c y"}, "obstacle is app.b (rejected: r)"},
		{"a waiting update validates first", []string{"a k l m x", "b p q", "c x"}, "obstacle is app.b (rejected: q)"},
		{"the others share an error", []string{"a x", "b p", "c x"}, "obstacle is app.b (rejected: p)"},
		{"one error for all checks", []string{"a x", "b p p p"}, "obstacle is app.b"},
		{"no evidence", []string{"a x", "b y"}, "most often app.a"},
		{"alone", []string{"a x y"}, "most often app.a"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			target := &Target{Centers: 1}
			app := &App{Canister: &Canister{}, Last: &Release{}}
			c := CanisterResult{Name: "app"}
			for _, method := range tc.methods {
				words := strings.Fields(method)
				worker, total := NewStats(target), NewStats(target)
				for i, text := range words[1:] {
					worker.LastPath = func() Path { return Path{ID: uint64(i), Depth: i + 1} }
					worker.recordResult(0, &fsm.Result{Status: fsm.StatusRejected, Text: text})
				}
				total.Add(worker)
				c.Methods = append(c.Methods, app.countsOf(&Method{Name: words[0]}, total))
			}

			r := Result{Canisters: []CanisterResult{c}}
			if got := r.failingAdvice("").String(); !strings.Contains(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
