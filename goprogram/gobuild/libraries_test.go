//go:build cgo

package gobuild

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// TestLibraries upgrades testdata/libraries, which is a module of its own. The go command downloads its requirements.
func TestLibraries(t *testing.T) {
	longtest.Require(t, "compiles Go modules")
	u := startProgram(t, "testdata/libraries", canister.OptBaseline)
	v := versions{upgraded: u, first: u.module, edited: u.buildTagged("testdata/libraries", "edited"),
		migrated: u.buildTagged("testdata/libraries", "migrated")}
	if len(u.warnings) > 0 {
		t.Errorf("the build warns of a program that upgrades well: %q", u.warnings)
	}

	u.install(fsm.KindInstall)
	for _, test := range []struct {
		name string
		run  func()
	}{
		{"kept", v.keepsJobs},
		{"untouched", v.migratesUntouched},
		{"goroutine", v.noticesGoroutineOfMigration},
		{"meaning", v.refusesOtherMeaning},
		{"fuel", v.migratesWithinFuel},
	} {
		t.Run(test.name, func(t *testing.T) {
			u.T = t
			u.module = v.first
			u.install(fsm.KindReinstall)
			test.run()
		})
	}
}

type versions struct {
	*upgraded
	first, edited, migrated workload.Module
}

func (u *upgraded) buildTagged(dir, tag string) workload.Module {
	built, err := Build(u.Context(), dir,
		Options{Cache: testcache.Builds(), Flags: Flags{Args: []string{"-tags=" + tag}}})
	u.check(err)
	u.warnings = append(u.warnings, built.Warnings...)
	module, err := workload.ParseModule("upgraded", built.Wasm)
	u.check(err)
	return module
}

func (v versions) upgradeTo(m workload.Module) fsm.Result {
	v.Helper()
	v.module = m
	return v.upgrade()
}

// expectJobs checks that all containers have the first n jobs.
func (v versions) expectJobs(n int) {
	v.Helper()
	var jobs []string
	for i := range n {
		jobs = append(jobs, fmt.Sprint(i+1, "s"))
	}
	v.expect("check", "["+strings.Join(jobs, " ")+"] true")
}

func (v versions) keepsJobs() {
	const batch = 8
	for i, next := range []workload.Module{v.first, v.edited, v.edited, v.migrated, v.migrated} {
		v.call("add", batch)
		if i == 2 {
			v.expect("frozen", "[8 16 24]")
		}
		v.upgradeTo(next)
		v.expectJobs((i + 1) * batch)
	}

	v.module = v.first
	v.apply(v.change(fsm.KindUpgrade), `kept: the state has version 2, and the new module has version 1.*; `+
		`Job.Timeout had the type time.Duration, and now has the type int64.*`+
		`//lockstep:migrate 2; func \(j \*Job\) migrateV2\(old \*struct \{ Timeout time.Duration \}\) error.*`+
		`type v2 struct \{ google googleTable\[int,\*Job\]; .* memdb \*memdb.MemDB; cache \*ttlcache.Cache\[int,\*Job\];`)
}

// migratesUntouched migrates containers that are as New made them.
func (v versions) migratesUntouched() {
	v.upgradeTo(v.migrated)
	v.call("add", 2)
	v.expectJobs(2)
}

// The next upgrade would run New again, but not the migration.
func (v versions) noticesGoroutineOfMigration() {
	v.call("wait")
	v.upgradeTo(v.migrated)
	v.apply(v.change(fsm.KindUpgrade), "a goroutine that libraries.State.migrate has started is still waiting")
}

// The edited version renumbers a constant, and reverses the order of the book, which the other tests leave empty.
func (v versions) refusesOtherMeaning() {
	v.call("bid", 100)
	want := `kept: book.sides holds .*sell was 1 and is now 2`
	for _, field := range []string{"heap", "gods", "avl", "redBlack", "tidwall", "google", "items"} {
		want += ".*book." + field + " was in order"
	}

	v.module = v.edited
	v.apply(v.change(fsm.KindUpgrade), want)
}

// migratesWithinFuel checks that a million entries would fit into the default limit.
func (v versions) migratesWithinFuel() {
	limit := fsm.NewestLimits().Canister.InstallFuel
	v.apply(fsm.Message{Kind: fsm.KindLimits, Arg: fmt.Append(nil, "InstallFuel=", limit)}, "^replied")
	empty := v.upgradeTo(v.migrated).Fuel
	v.module = v.first
	v.install(fsm.KindReinstall)
	for left := *entries; left > 0; left -= 50_000 {
		v.call("fill", min(left, 50_000))
	}

	fuel := v.upgradeTo(v.migrated).Fuel
	each := (fuel - empty) / uint64(*entries)
	v.Logf("%d fuel in all, %d without entries, %d for each", fuel, empty, each)
	if empty+each*1e6 > limit {
		v.Error("a million entries would run out of fuel")
	}
	if got, want := v.call("fill", 0), fmt.Sprint(*entries); !strings.HasPrefix(strings.ReplaceAll(got, "_", ""), want) {
		v.Errorf("the tree has %s entries, want %s", got, want)
	}
}

// TestNestedMigrations upgrades a program whose methods create trees, with nested migrations and a moved type.
func TestNestedMigrations(t *testing.T) {
	longtest.Require(t, "compiles Go modules")
	const dir = "testdata/libraries/tenants"
	u := startProgram(t, dir, canister.OptBaseline)
	v := versions{upgraded: u, first: u.module, migrated: u.buildTagged(dir, "migrated")}
	reversed := u.buildTagged(dir, "migrated,reversed")
	if len(u.warnings) > 0 {
		t.Errorf("the build warns of a program that upgrades well: %q", u.warnings)
	}

	u.install(fsm.KindInstall)
	fuel := map[int]uint64{}
	for _, tenants := range []int{1, 1000, 4000} {
		u.module = v.first
		u.install(fsm.KindReinstall)
		u.call("add", tenants)
		v.upgradeTo(v.first)
		u.expect("show", "HOOK ANN 2 true true 3")

		u.module = reversed
		u.apply(u.change(fsm.KindUpgrade), "parts.jobs was in order")

		fuel[tenants] = v.upgradeTo(v.migrated).Fuel
		v.upgradeTo(v.migrated)
		u.expect("show", "[HOOK] [ANN] 2s true true 3")
	}

	small, large := fuel[1000]-fuel[1], fuel[4000]-fuel[1]
	t.Logf("1000 tenants take %d fuel, and 4000 take %d", small, large)
	if large > 5*small {
		t.Error("the fuel of the migrations is not linear")
	}
}
