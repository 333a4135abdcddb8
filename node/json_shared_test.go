// Only make sweeps runs this test under the race detector. Otherwise race-node would compile the builder with the
// detector, for a test that it skips.

//go:build !race || sweeps

package node

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

var jsonSeed = flag.Uint64("json-seed", 1, "the seed of the types and values that TestSharedTypes generates")

// sharedTypes generates the source of structs for testdata/shared.
type sharedTypes struct {
	*rand.Rand
	current int // the struct being declared, which can contain only earlier ones
}

func (g *sharedTypes) pick(words string) string {
	list := strings.Fields(words)
	return list[g.IntN(len(list))]
}

func (g *sharedTypes) typ(depth int) string {
	switch n := g.IntN(12); {
	case n < 2 && g.current > 0:
		return fmt.Sprint("T", g.IntN(g.current))
	case n < 7 || depth == 0:
		return g.pick("bool int int8 uint64 float32 float64 string string []byte time.Time time.Duration *big.Int " +
			"json.RawMessage json.Number Cents Email Password State Addressed")
	case n < 9:
		return "*" + g.typ(depth-1)
	case n < 11:
		return g.pick("[] [] [2]") + g.typ(depth-1)
	}
	return fmt.Sprintf("map[%s]%s", g.pick("string string int16 State"), g.typ(depth-1))
}

// file returns n structs, each with a method that returns its arguments and what it has received in them.
func (g *sharedTypes) file(n int) string {
	file := "package service\nimport (\"encoding/json\"; \"math/big\"; \"reflect\"; \"time\")\n" +
		"var _, _, _ = json.Valid, big.NewInt, time.Now\n"
	for ; g.current < n; g.current++ {
		second := g.typ(2)
		file += fmt.Sprintf("func (s *Service) EchoT%d(a T%[1]d, b %s) (string, T%[1]d, %[2]s) {\ns.echoes++\n"+
			"return dump(reflect.ValueOf(a)) + dump(reflect.ValueOf(b)), a, b\n}\n", g.current, second)

		// Names and tags repeat, so that embedded fields hide each other.
		file += fmt.Sprintf("type T%d struct {\nhidden int\nNext *T%[1]d `json:\"next,omitempty\"`\n", g.current)
		if g.current > 0 && g.IntN(2) == 0 {
			file += fmt.Sprintf("%sT%d\n", strings.Repeat("*", g.IntN(2)), g.IntN(g.current))
		}
		for i := range 1 + g.IntN(4) {
			tag := strings.Trim(g.pick("_ _ userId b c a-b -"), "_") +
				strings.Trim(g.pick("_ _ ,omitempty ,omitzero ,string"), "_")
			file += fmt.Sprintf("%s%d %s `json:%q`\n", g.pick("F UserID"), i, g.typ(2), tag)
		}
		file += "}\n"
	}
	return file
}

// buildShared builds testdata/shared with generated types. It returns the module, and the folder of client.bin.
func buildShared(t *testing.T) (wasm []byte, dir string) {
	dir = t.TempDir()
	types := sharedTypes{Rand: rand.New(rand.NewPCG(*jsonSeed, 0))}
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	must(os.CopyFS(dir, os.DirFS("testdata/shared")))
	must(os.CopyFS(dir+"/exactjson", os.DirFS("../client/exactjson")))
	must(os.WriteFile(dir+"/go.mod", []byte("module shared\ngo 1.27\n"), 0o666))
	must(os.WriteFile(dir+"/service/types.go", []byte(types.file(sweep.Size(20, 100))), 0o666))

	built, err := gobuild.Build(t.Context(), dir+"/service", gobuild.Options{Cache: testcache.Builds()})
	must(err)
	if strings.Contains(fmt.Sprint(built.Warnings), "left out") {
		t.Fatal(built.Warnings)
	}

	if out, err := exec.Command("go", "build", "-C", dir, "-o", "client.bin", "./client").CombinedOutput(); err != nil {
		t.Fatalf("build the client: %v\n%s", err, out)
	}
	return built.Wasm, dir
}

// Below /v2/json, a client and a Go program share their types. One module serves all cases, since it is slow to build.
func TestSharedTypes(t *testing.T) {
	longtest.Require(t, "builds a Go package, and starts a TCP cluster")

	// All compilers run before the cluster starts, so that none of its timeouts covers them.
	wasm, dir := buildShared(t)
	cache := cmp.Or(testcache.Modules(), compiled)
	prepared, err := precompile.Module(cache, canister.OptBaseline, wasm)
	if err != nil {
		t.Fatal(err)
	}
	defer runtime.KeepAlive(prepared)

	c, client := startCounting(t, 3, 0, func(cfg *Config) {
		forLargeEntries(cfg)
		cfg.OptLevel = canister.OptBaseline
		cfg.ModuleCache = cache
	})
	c.installModule(client, "app", wasm)
	c.installModule(client, "old", olderGoModule())

	c.run("generated types", func(t *testing.T) {
		url := "http://" + c.nodes[c.leader()].HTTPAddr() + "/v2/json/app"
		run := exec.CommandContext(c.ctx, dir+"/client.bin", url, sweep.Size("20", "100"), fmt.Sprint(*jsonSeed))
		out, err := run.CombinedOutput()
		if t.Logf("-json-seed=%d: %s", *jsonSeed, out); err != nil {
			t.Fatal(err)
		}
	})

	c.run("outcomes", func(*testing.T) {
		for _, call := range []jsonCall{
			{path: "app/query/InvariantEmpty", want: "200 ok null"},
			{path: "app/update/Pay", body: "\ufeff 12.5", want: `200 ok {"sum":12.5,"at":"20`},
			{path: "app/update/pay", body: "[-1]", want: "422 error no <refunds>"},
			{path: "app/update/Measure",
				want: "500 panic the result cannot be written as JSON, so the method's changes are undone"},
			{path: "app/query/InvariantEmpty?consistency=linearizable", want: "422 error not empty"},
			{path: "app/update/Invite", body: `["a@b", "paid", ["c@d"]]`, want: "200 ok null"},
			{path: "app/update/Invite", body: `["a@b", "paid", ["c"]]`, want: "400 refused invalid argument 3: "},
			{path: "app/update/Invite", body: `[1]`, want: "400 refused 1 arguments, the method takes 3"},
			{path: "app/update/Invite", body: `"a@b", "paid", null`,
				want: "400 refused bad request: Invite: invalid JSON"},
			{path: "app/query/Pay", body: "[1]", want: "400 refused bad request: Pay is an update"},
			{path: "app/query/__lockstep_examples", want: "404 refused the program has no method"},
			{path: "counter/update/add", want: `404 refused "counter" is not a Go package`},
			{path: "old/update/Next", body: "[1]",
				want: `409 refused the module of "old" was built by an earlier release`},
			{path: "old/query/InvariantFalse", want: "409 refused the module"},
		} {
			call.check(c)
		}
	})

	c.run("large and deep arguments", func(*testing.T) {
		deep := func(levels int) string {
			return strings.Repeat(`{"Next":`, levels-1) + "null" + strings.Repeat("}", levels-1)
		}
		list := func(n int, last string) string { return "[[" + strings.Repeat(`{"Name":"x"},`, n) + last + "]]" }
		check := func(path, body, want string) { jsonCall{path: path, body: body, want: want}.check(c) }

		check("app/update/Keep", deep(1000), `200 ok {"Next":{"Next":`)
		check("app/update/Keep", deep(1001), "400 refused bad request: Keep: the arguments are nested deeper than 1000")
		check("app/update/Unwrap", deep(10), "200 ok null")
		check("app/update/Unwrap", deep(1000), "400 refused bad request: the arguments are nested too deeply for their")

		// This suffices to decode about 6000 elements with an error.
		c.mustChange(client, "app", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("Fuel=120000000")})
		check("app/query/Count", list(1000, `{"Nmae":1}`), `400 refused invalid argument 1: json: unknown field "Nmae"`)
		check("app/query/Count", list(20_000, `{"Nmae":1}`), "413 refused the arguments are too large to decode")
		check("app/query/Count", list(5000, `{"Name":"endless"}`), "500 panic the limit of 120000000 units of fuel")
		c.mustChange(client, "app", fsm.Message{Kind: fsm.KindLimits, Arg: []byte("Fuel=4000000000")})
	})

	c.run("exactly once", func(t *testing.T) {
		session := jsonCall{path: "sessions", want: "200 ok"}.check(c).session
		call := jsonCall{path: "app/update/Pay", body: "[1]", session: session}
		change := func(kind fsm.Kind, module []byte) {
			c.mustChange(client, "app", fsm.Message{Kind: kind, Module: module})
		}

		// The result has the time of its round, so a call that ran again would differ.
		for i := range sweep.Size(2, 20) {
			call.sequence++
			call.want = fmt.Sprintf(`200 ok {"sum":%d.5,`, 13+i)
			call.want = call.check(c).text

			leader := c.leader()
			c.stop(leader)
			call.check(c)
			c.start(leader)
			change(fsm.KindUpgrade, wasm)
			call.check(c)
		}

		listedExamplesWork(t, c)

		// The retry is not refused, although this version takes no JSON.
		change(fsm.KindReinstall, olderGoModule())
		call.check(c)
	})
	c.agree()
}

func listedExamplesWork(t *testing.T, c *cluster) {
	url := "http://" + c.nodes[c.leader()].HTTPAddr() + "/v2/json"
	request, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, url, nil)
	_, list, err := wire.Exchange(c.http, request)
	var report struct {
		Programs []struct {
			Error   string
			Methods []struct{ Name, Curl string }
		}
	}
	if err != nil || json.Unmarshal(list, &report) != nil || len(report.Programs) != 2 {
		t.Fatalf("want two programs, got %s, %v", list, err)
	}
	if old := report.Programs[1]; len(old.Methods) > 0 || !strings.Contains(old.Error, "build it again") {
		t.Errorf("the module of an earlier release is listed as %v", old)
	}
	if len(report.Programs[0].Methods) < 20 {
		t.Fatalf("methods are missing: %s", list)
	}

	for _, m := range report.Programs[0].Methods {
		words := strings.Split(m.Curl, "'")
		got := jsonCall{path: strings.TrimPrefix(words[3], url+"/"), body: words[1]}.check(c).text
		if strings.Fields(got)[1] == "refused" {
			t.Errorf("%s: %s", m.Curl, got)
		}
		if m.Name == "Invite" && !strings.HasSuffix(words[1], `,"open",[]]`) {
			t.Errorf("the example of Invite is %s", words[1])
		}
	}
}
