package fuzz

import (
	"os"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// buggyProgram is a program with a known bug.
type buggyProgram struct {
	name string
	// dir is the folder of a Go package. Without it, the program is the application of that name in testdata/apps.
	dir string
	// init is the argument of the installation, in which $NAME stands for a user's principal.
	init string
	// tag is a build tag that selects the bug.
	tag string
	// tests lets the search record the package's unit tests. Native steps use no fuel, so compare CPU time.
	tests bool
}

const (
	ownerArg   = `(principal "$owner")`
	threeUsers = `vec { principal "$user1"; principal "$user2"; principal "$user3" }`
)

// buggyPrograms holds the programs of BenchmarkWithout. Those of a group need similar parts of the search: a mean over
// all would hide a part that only a few of them need.
var buggyPrograms = map[string][]buggyProgram{
	"small": {
		{name: "promo-code"},
		{name: "reused-ids"},
		{name: "endless-vesting"},
		{name: "self-transfer"},
		{name: "tombstone-key"},
		{name: "vault-rounding"},
		{name: "foreign-cancel"},
		{name: "one-stable-page"},
		{name: "test-device"},
		{name: "batch-overflow"},
		{name: "full-ring"},
		{name: "serial-wrap"},
		{name: "lost-timer"},
		{name: "lease-wrap"},
	},
	"business": {
		{name: "long-memo", init: `(principal "$owner", ` + threeUsers + `)`},
		{name: "vote-again", init: `(` + threeUsers + `)`},
		{name: "stuck-collateral", init: ownerArg},
		{name: "payroll", init: ownerArg},
		{name: "guesthouse", init: ownerArg},
		{name: "forge-game", init: ownerArg},
		{name: "box-office", init: ownerArg},
		{name: "forecast-market", init: `(principal "$owner", ` + threeUsers + `)`},
		{name: "cap-table", init: ownerArg},
		{name: "course-enrolment", init: ownerArg},
		{name: "multisig-treasury"},
		{name: "auction-house", init: ownerArg},
		{name: "parts-catalogue", init: ownerArg},
		{name: "store-returns", init: ownerArg},
		{name: "mobile-carrier", init: ownerArg},
	},
	"services": {
		{name: "warehouse-1", dir: "testdata/services/warehouse", init: "(1)"},
		{name: "warehouse-2", dir: "testdata/services/warehouse", init: "(2)"},
		{name: "billing-1", dir: "testdata/services/billing", init: "(1)"},
		{name: "billing-2", dir: "testdata/services/billing", init: "(2)"},
		{name: "ring-1", dir: "testdata/services/ring", init: "(1)"},
		{name: "ring-2", dir: "testdata/services/ring", init: "(2)"},
		{name: "savepoints-1", dir: "testdata/services/savepoints", init: "(1)"},
		{name: "savepoints-2", dir: "testdata/services/savepoints", init: "(2)"},
	},
	"validation": {
		{name: "ipam-1", dir: "testdata/ipam", tag: "bug1"},
		{name: "ipam-2", dir: "testdata/ipam", tag: "bug2"},
		{name: "ipam-1-with-tests", dir: "testdata/ipam", tag: "bug1", tests: true},
		{name: "ipam-2-with-tests", dir: "testdata/ipam", tag: "bug2", tests: true},
	},
	"amounts": {
		{name: "lending-1", dir: "testdata/lending", init: "(1)"},
		{name: "lending-2", dir: "testdata/lending", init: "(2)"},
	},
}

// target reads the program, or builds it as cluster fuzz does.
func (p buggyProgram) target(t testing.TB) *runner.Target {
	// The builds of the native phase need the tag too.
	if p.tag != "" {
		t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -tags="+p.tag)
	}

	var app runner.Canister
	if p.dir == "" {
		app = appModule(t, "app", p.name+"/buggy")
	} else {
		built, err := gobuild.Build(t.Context(), p.dir, gobuild.Options{Cover: true, Twins: true, NoJSON: true})
		if err != nil {
			t.Fatal(err)
		}
		if app.Module, err = workload.ParseModule("app", built.Wasm); err != nil {
			t.Fatal(err)
		}
		app.Updates = slices.DeleteFunc(app.Updates, metadata.IsForTwins)
	}

	if p.init != "" {
		text := os.Expand(p.init, func(user string) string { return sequence.Users(nil)[user] })
		arg, err := candid.Encode(text, app.Interface.Init)
		if err != nil {
			t.Fatal(err)
		}
		app.Arg = arg
	}
	return newTestTarget(t, testConfig{}, app).Target
}
