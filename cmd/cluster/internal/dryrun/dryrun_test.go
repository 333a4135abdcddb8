//go:build cgo

package dryrun

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func expect[T any](t *testing.T, what string, got, want T) {
	if t.Helper(); !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

var shops = map[int]*workload.Module{}

// shop returns version 1 or 2 of testdata/shop.
func shop(t *testing.T, version int) *workload.Module {
	longtest.Require(t, "compiles Go modules")
	if shops[version] != nil {
		return shops[version]
	}

	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/shop")))
	if version == 2 {
		file := filepath.Join(dir, "shop.go")
		source, err := os.ReadFile(file)
		check(t, err)
		check(t, os.WriteFile(file, regexp.MustCompile(`.*//v1\n|//v2 `).ReplaceAll(source, nil), 0o666))
	}

	built, err := gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds()})
	check(t, err)
	m, err := workload.ParseModule("shop", built.Wasm)
	check(t, err)
	shops[version] = &m
	return &m
}

// configOf describes an upgrade to a version, with an argument in JSON or with "".
func configOf(t *testing.T, version int, argument string) Config {
	c := Config{Module: shop(t, version), Now: time.Unix(2e9, 0), Cache: testcache.Modules()}
	if argument != "" {
		var err error
		c.Upgrade.Arg, err = candidjson.Encode(argument, c.Module.Interface.Init)
		check(t, err)
	}
	return c
}

// bootstrap installs c.Module on an empty machine, with the upgrade's argument.
func bootstrap(machine *fsm.Machine, c Config) error {
	_, err := machine.ApplyRound(1, &fsm.Round{Time: c.Now.UnixNano(), Messages: []fsm.Message{
		fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1}),
		{Kind: fsm.KindInstall, Canister: c.Module.Name, Module: c.Module.Wasm, Arg: c.Upgrade.Arg},
	}})
	return err
}

// withShop calls use with a rehearsal that has not run yet, on a filled shop of version 1.
func withShop(t *testing.T, c Config, use func(*rehearsal)) {
	first := configOf(t, 1, `[10, "old secret"]`)
	first.Now = c.Now.Add(-time.Hour)
	check(t, withMachine(c.Cache, nil, func(machine *fsm.Machine) error {
		check(t, bootstrap(machine, first))
		r := newRehearsal(c, machine)
		fill := fsm.Message{Kind: fsm.KindUpdate, Canister: "shop", Method: "fill", Arg: []byte(preflight.NoArguments)}
		step, err := r.explorer.Send(fill, fsm.Steering{})
		check(t, err)
		expect(t, "Fill", step.Result.Status, fsm.StatusReplied)

		use(r)
		return nil
	}))
}

func rehearse(t *testing.T, c Config) (report *Report) {
	withShop(t, c, func(r *rehearsal) {
		check(t, r.run())
		report = r.report
	})
	if report.Refusal != "" {
		t.Fatal(report.Refusal)
	}
	return report
}

// expectMethods matches the examples and gaps of each method with a pattern. A method without one must have neither.
func expectMethods(t *testing.T, methods []Method, patterns map[string]string) {
	t.Helper()
	for _, m := range methods {
		var parts []string
		for _, a := range m.Examples {
			parts = append(parts, fmt.Sprintf("%s%s: %s → %s", a.Call, a.Path, a.Before, a.After))
		}
		got := strings.Join(slices.Concat(parts, m.Gaps), "; ")
		if !regexp.MustCompile("^" + patterns[m.Name] + "$").MatchString(got) {
			t.Errorf("%s:\n got %s\nwant %s", m.Name, got, patterns[m.Name])
		}
		if m.Calls > maxCalls || m.Calls == 0 && got == "" {
			t.Errorf("%s has %d calls", m.Name, m.Calls)
		}
		delete(patterns, m.Name)
	}
	expect(t, "methods that are missing", patterns, map[string]string{})
}

const (
	randomOrder = "the order of a list is random, and was not compared"
	renumbered  = "clients will see other numbers for its constants.*"
)

// The shop's answers depend on the order of maps, on random numbers and on the clock, and so does its New.
func TestIdenticalUpgradeChangesNothing(t *testing.T) {
	report := rehearse(t, configOf(t, 1, ""))
	expect(t, "verdict", report.Verdict, verdict.Succeeds)
	expect(t, "fields", len(report.Fields), 0)
	expect(t, "settings", slices.Concat(report.Overridden, report.Unset), nil)
	expect(t, "gap in the settings", report.NewNotCompared, "")
	expect(t, "updates", report.Updates, nil)
	expectMethods(t, report.Queries, map[string]string{
		"Dice":    "1 answer varied by chance",
		"Token":   "1 answer varied by chance",
		"Keys":    randomOrder,
		"Lists":   "(" + randomOrder + ")?",
		"Has":     "it seems to expect Go types.*",
		"Login":   "every call has failed",
		"Endless": "calls were left out for their cost",
	})
}

func TestEditedUpgrade(t *testing.T) {
	c := configOf(t, 2, `[20, "new secret"]`)
	c.Accepted = []preflight.Risk{preflight.BrokenClients, preflight.IgnoredArg}
	report := rehearse(t, c)

	t.Run("300 changes hide no other", func(t *testing.T) {
		var groups []string
		for _, g := range report.Fields {
			groups = append(groups, fmt.Sprintf("%d %s %s", g.Count, g.Kind, g.Field))
		}
		expect(t, "groups", groups, []string{"255 added tree.height", "300 added store.orders[…].Currency",
			"1 added store.edits", "1 added store.unused", "1 removed lastID", "1 added limit"})
	})

	t.Run("clients", func(t *testing.T) {
		expect(t, "warnings", report.Warnings, []string{
			"for deployed clients, Annotate refuses Note in its argument",
			"the upgrade removes the method Old, so calls of it fail",
			"for deployed clients, Page now takes 2 arguments, and not 1",
			"for deployed clients, Next now has the number 2 for the constant Paid, and not 1",
			"for deployed clients, StatusOf now has the number 2 for the constant Paid, and not 1",
			"for deployed clients, Totals no longer returns sum in its result, which is now grand",
		})
	})

	t.Run("settings", func(t *testing.T) {
		expect(t, "overridden", report.Overridden, []Setting{
			{Path: "timeout", New: "30000", Kept: "30"},
			{Path: "quota", New: "20", Kept: "10"},
			{Path: "secret", New: "…", Kept: "…"},
			{Path: `rates["GBP"]`, New: "2"},
		})
		expect(t, "unset", report.Unset, []Setting{{Path: "store.edits", New: "{}", Kept: "nil"}})
	})

	t.Run("updates", func(t *testing.T) {
		expect(t, "verdict", report.Verdict, verdict.Undecided)
		expect(t, "not compared", report.NotCompared, nil)
		expectMethods(t, report.Updates, map[string]string{
			"Pay":      `Pay\(.*"acme".*\):  → panic: assignment to entry in nil map.*`,
			"Touch":    `Touch.*nil map.*`,
			"Annotate": `Annotate.*nil map.*`, // although the new version refuses the old JSON
			"Broken":   "every call has failed",
		})
	})

	t.Run("queries", func(t *testing.T) {
		expectMethods(t, report.Queries, map[string]string{
			"Get":      "", // its reply has another field
			"Next":     renumbered,
			"Totals":   `Totals\(\).sum: 66 → nothing`,
			"Find":     `Find\(.*"acme".*\): true → false`,
			"Count":    "", // its fields have other names, but not in JSON
			"Age":      "",
			"StatusOf": `StatusOf\("acme", 7123\): Shipped → Paid; ` + renumbered,
			"Timeout":  `Timeout\(\): 30000000000 → 30000000`,
			"HasPrice": `HasPrice\(11\): true → false.*`,
			"Lists":    `Lists\(\).Prices: \[11,22,33\] → \[33,22,11\] \(another order\)(; ` + randomOrder + ")?",
			"Owner":    `Owner\(.*\): "ann" → panic: no owners.*`,
			"Describe": `Describe\("EUR"\)\["rate"\]: 1 → 100`,
			"Dice":     "1 answer varied by chance",
			"Token":    "1 answer varied by chance",
			"Keys":     randomOrder,
			"Has":      "it seems to expect Go types.*",
			"Login":    "every call has failed",
			"Endless":  "calls were left out for their cost",
			"Page":     "its parameters have changed",
			"Old":      "only the old version has this query",
			"Recent":   "only the new version has this query",
		})
	})
}

// The modules of earlier releases take JSON, but have no contract.
func TestUpgradeFromAModuleWithoutAContract(t *testing.T) {
	old := shop(t, 1)
	t.Cleanup(func() { shops[1] = old })
	stripped, err := workload.ParseModule("shop", bytes.Replace(old.Wasm, []byte(contract.Section),
		[]byte(strings.ToUpper(contract.Section)), 1))
	check(t, err)
	shops[1] = &stripped

	c := configOf(t, 2, "")
	withShop(t, c, func(r *rehearsal) {
		check(t, r.checkRisks())
		if len(r.report.Risks) == 0 {
			t.Error("a guessed break does not refuse the upgrade")
		}
	})

	c.Accepted = []preflight.Risk{preflight.BrokenClients}
	report := rehearse(t, c)
	const guess = " (a guess: one of the modules does not describe its JSON)"
	expect(t, "warnings", report.Warnings, []string{
		"for deployed clients, Annotate refuses note in its argument" + guess,
		"the upgrade removes the method Old, so calls of it fail",
		"for deployed clients, Page now takes 2 arguments, and not 1" + guess,
		"for deployed clients, Next now has the number 2 for the constant Paid, and not 1" + guess,
		"for deployed clients, StatusOf now has the number 2 for the constant Paid, and not 1" + guess,
		"for deployed clients, Totals no longer returns sum in its result, which is now grand" + guess,
	})

	isOther := func(m Method) bool { return !slices.Contains([]string{"Get", "Totals", "Count", "Find"}, m.Name) }
	const added = "members that no old answer has were taken for added ones"
	expectMethods(t, slices.DeleteFunc(report.Queries, isOther), map[string]string{
		"Get":    added,
		"Find":   `Find\(.*"acme".*\): true → false; ` + comparedInCandid,
		"Totals": `Totals\(\).sum: 66 → nothing; ` + added,
	})
}

func TestAnArgumentWithoutEffectIsRefused(t *testing.T) {
	for argument, want := range map[string][]string{
		`[10, "old secret"]`: nil,
		`[20, "old secret"]`: {"--arg has no effect on quota: the saved state overrides New"},
	} {
		withShop(t, configOf(t, 1, argument), func(r *rehearsal) {
			check(t, r.checkRisks())
			var got []string
			for _, f := range r.report.Risks {
				got = append(got, f.Problems...)
			}
			expect(t, argument, got, want)
		})
	}
}
