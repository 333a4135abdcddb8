//go:build cgo

package gobuild

import (
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
)

// refusals has the kinds of state of testdata/upgraded/kinds.go. For each, it has a pattern for the refusal of an
// upgrade, or "" if upgrades keep it.
var refusals = []struct{ kind, refusal string }{
	{"own fields", ""},
	{"own closure", `State.next holds a func\(\) int, .* has changed since New.*//lockstep:drop State.next`},
	{"own channel", ""},
	{"own replaced", `State.now holds a func\(\) time.Time, which cannot be saved`},
	{"trailing zeros", ""},
	{"hash seed", `hashed.seed holds a maphash.Seed`},
	{"swapped pointers", ""},
	{"swapped values", `the tagged field tariff.price has moved`},
	{"replaced object", ""},
	{"zone", ""},
	{"monotonic", ""},
	{"starting goroutine", ""},
	{"idle goroutine", ""},
	{"generator", `a goroutine that upgraded.newKind has started may hold data.*//lockstep:drop upgraded.newKind`},
	{"later goroutine", `a goroutine that upgraded.waiter.step has started is still waiting`},
	{"timer", `the time.AfterFunc timer of upgraded.alarm.step`},
	{"lock of New", ""},
	{"closure over a map", ""},
	{"closure over the time", `State.kind holds a upgraded.clocked, .* from the time or from randomness`},
	{"closure over a number", `from the time or from randomness`},
	{"closure over a pointer", `from the time or from randomness`},
	{"closure over constants", ""},
	{"variable of New", ""},
	{"time in a variable", `the package variable upgraded.started depends on the time`},
	{"shared table", ""},
	{"sentinel", ""},
	{"library error", ""},
	{"standard variable", ""},
	{"swapped interfaces", `the tagged field tariff.price has moved`},
	{"formatted error", `failed.err holds an error, which cannot be saved`},
	{"once", `the package variable upgraded.greet has changed`},
	{"environment", `a method has set an environment variable`},
	{"changed environment", `environment variable .* would undo: LAST\.`},
	{"removed environment", `environment variable .* would undo: MODE\.`},
	{"restored environment", ""},
	{"regexp mode", `the package variable upgraded.prefix has changed`},
	{"generator of numbers", ""},
	{"logger", ""},
	{"sync.Map", ""},
	{"executed template", ""},
	{"parsed template", `page.template holds .*//lockstep:drop page.template`},
	{"running ticker", ""},
	{"stopped ticker", `ticking.ticker holds a \*time.Ticker, .* has changed since New`},
	{"reset ticker", `ticking.ticker holds a \*time.Ticker, .* has changed since New`},
	{"comparison", ""},
	{"later comparison", `sorted.(live|frozen) holds a func\(int, int\) int, which cannot be saved`},
	{"library counter", `the package variable example.com/tree.v2.lastID has changed.*drop example.com/tree.v2.lastID`},
	{"library registry", `the package variable example.com/tree.v2.defaultRegistry has changed`},
	{"library cache", ""},
	{"unsafe cast", `leaves.leaf holds a tree.Header, which a library has cast[^.]*\. To discard`},
	{"lossy marshaler", ""},
	{"log attributes", ""},
	{"hook", `a marshaler has failed: .* has left names.compare nil`},
	{"careful hook", ""},
	{"sleep", ""},
}

// keepsReplies makes the same calls with and without upgrades to the identical module between them. The replies must
// be equal, whether the upgrades succeed or not.
func (u *upgraded) keepsReplies() {
	const steps = 6
	for _, c := range refusals {
		replies := func(between func()) (all []string) {
			u.reinstall(c.kind)
			for i := range steps {
				if all = append(all, u.call("step")); i == 0 || i == 2 {
					between()
				}
			}
			return all
		}

		want := replies(func() {})
		got := replies(func() {
			r := u.apply(u.change(fsm.KindUpgrade), "")
			refused := r.Status != fsm.StatusReplied
			if refused != (c.refusal != "") || !regexp.MustCompile(c.refusal).MatchString(r.Text) {
				u.Errorf("%s: the upgrade ended as %s: %s; want the refusal %q", c.kind, r.Status, r.Text, c.refusal)
			}
			if refused && IsRefusal(r.Text) == (c.kind == "hook") {
				u.Errorf("%s: IsRefusal is %t for %s", c.kind, IsRefusal(r.Text), r.Text)
			}
		})
		if !slices.Equal(got, want) {
			u.Errorf("%s: the replies are %q with upgrades, and %q without", c.kind, got, want)
		}
	}
}
