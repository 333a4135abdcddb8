package node

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/browser"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// buildBoard builds testdata/board with so many further queries that it has 20 with its invariants.
func buildBoard(t *testing.T) []byte {
	dir := t.TempDir()
	more := "package board\n"
	for i := range 16 {
		more += fmt.Sprintf("//lockstep:query\nfunc (b *Board) Copy%d() int64 { return b.posts }\n", i)
	}
	err := cmp.Or(os.CopyFS(dir, os.DirFS("testdata/board")),
		os.WriteFile(filepath.Join(dir, "more.go"), []byte(more), 0o666),
		os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module board\ngo 1.24\n"), 0o666))
	if err != nil {
		t.Fatal(err)
	}

	built, err := gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds()})
	if err != nil {
		t.Fatal(err)
	}
	return built.Wasm
}

// startForBoard starts three replicas that have compiled the module of buildBoard, and returns it.
func startForBoard(t *testing.T, change func(*Config)) (*cluster, []byte) {
	wasm, cache := buildBoard(t), cmp.Or(testcache.Modules(), compiled)
	prepared, err := precompile.Module(cache, canister.OptBaseline, wasm)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { runtime.KeepAlive(prepared) })

	return startCluster(t, 3, func(cfg *Config) {
		forLargeEntries(cfg)
		cfg.OptLevel = canister.OptBaseline
		cfg.ModuleCache = cache
		change(cfg)
	}), wasm
}

// pageProbes runs before the page's script. It counts the open requests, and finds the parts of a method.
const pageProbes = `
	var openRequests = 0, mostRequests = 0;
	const realFetch = fetch;
	fetch = (...args) => {
		mostRequests = Math.max(mostRequests, ++openRequests);
		return realFetch(...args).finally(() => openRequests--);
	};
	var part = (name, selector) => [...document.querySelectorAll(".method, .invariants li")]
		.find(m => m.querySelector("code").textContent.split("(")[0] === name).querySelector(selector);
	var answer = name => part(name, "output").textContent;
	var send = (name, args) => { part(name, "textarea").value = args; part(name, "button").click(); };`

// header is the style and the text of the page's header.
const header = `document.querySelector("header").className + ": " + at("verdict").textContent`

// watchHeader sets wasFalselyGreen if the header is ever green above an invariant that is not confirmed true.
const watchHeader = `var wasFalselyGreen = false;
	new MutationObserver(() => wasFalselyGreen ||= document.querySelector("header.good") !== null &&
		document.querySelector(".invariants output:is(:not(.good), .stale)") !== null,
	).observe(document.body, {subtree: true, attributes: true})`

func TestDashboardCallsAProgram(t *testing.T) {
	longtest.Require(t, "builds a Go package, and starts a browser")
	page := browser.Open(t)
	c, wasm := startForBoard(t, func(*Config) {})
	client := c.client()
	c.install(client, "counter")
	c.installModule(client, "board", wasm)
	follower := c.nodes[0]
	if follower.Status().Role == "leader" {
		follower = c.nodes[1]
	}

	const phone = 360
	page.Call("Page.enable", nil, nil)
	page.Call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": pageProbes}, nil)
	page.Call("Emulation.setDeviceMetricsOverride",
		map[string]any{"width": phone, "height": 800, "deviceScaleFactor": 1, "mobile": false}, nil)
	page.Call("Page.navigate", map[string]any{"url": "http://" + follower.HTTPAddr() + "/"}, nil)

	// All queries are live, and no update has run.
	const posts = 1 << 60
	copies := `new Set(Array.from({length: 16}, (_, i) => answer("Copy" + i))).values().toArray()`
	page.Await(copies, fmt.Sprint(posts))
	page.Await(`answer("InvariantNoNote") + answer("InvariantEvenPosts")`, "truetrue")
	const agree = "All 3 replicas run and agree."
	page.Await(header, "good: "+agree)

	// Large arguments cost only their own form its answer.
	page.Evaluate(`send("Plus", "[" + "1".repeat(300e3) + "]")`)
	page.Await(`answer("Plus").split(":")[0]`, "not watched")
	page.Await(copies, fmt.Sprint(posts))

	// An answer names its arguments while the form has others, and Enter watches those.
	page.Evaluate(`send("Plus", "[1]")`)
	page.Await(`answer("Plus")`, fmt.Sprint(posts+1))
	page.Evaluate(`part("Plus", "textarea").select(); part("Plus", "textarea").focus()`)
	page.Call("Input.insertText", map[string]any{"text": "[5]"}, nil)
	page.Await(`part("Plus", "output").dataset.args`, "[1]")
	page.Call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": "Enter"}, nil)
	page.Await(`answer("Plus") + ("args" in part("Plus", "output").dataset)`, fmt.Sprint(posts+5, "false"))

	// The focus outlasts a redraw, as after an upgrade.
	page.Evaluate(`var firstForms = forms; listedModules = ""`)
	page.Await(`forms !== firstForms && document.activeElement === part("Plus", "textarea")`, "true")

	// The header is never green above an invariant that is not confirmed true.
	page.Await(header, "good: "+agree)
	page.Evaluate(watchHeader)

	// It is drawn once for all invariants.
	page.Evaluate(`var draws = 0, drawsAtOnce, realShowVerdict = showVerdict;
		showVerdict = () => { draws++; realShowVerdict(); };
		markAllStale();
		queueMicrotask(() => drawsAtOnce = draws)`)
	page.Await(`drawsAtOnce`, "1")

	// A double click runs an update once. Its text stays text, and its integers keep their digits.
	const hostile = `</output><img src=x onerror="document.title='run'">xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx`
	page.Evaluate(`send("Post", ` + browser.Quote("["+browser.Quote(hostile)+"]") + `); part("Post", "button").click()`)
	page.Await(`answer("Post")`, fmt.Sprint(posts+1))
	page.Evaluate(`part("Post", "button").dispatchEvent(new MouseEvent("click", {detail: 2}))`)
	page.Await(copies, fmt.Sprint(posts+1))
	page.Await(`answer("InvariantNoNote")`, "false: "+hostile)
	page.Await(`answer("InvariantEvenPosts")`, "false")
	page.Await(header, "bad: board.InvariantEvenPosts and 1 more are false. "+agree)

	page.Evaluate(`send("Refuse", "[]"); send("Post", '["panic"]'); send("Plus", '["x"]')`)
	page.Await(`answer("Refuse")`, "error: <i>no</i>")
	page.Await(`answer("Post").startsWith("panic: <b>panic</b>")`, "true")
	page.Await(`answer("Plus").split(":")[0]`, "refused")
	page.Evaluate(`send("Plus", "[2]")`)
	page.Await(`answer("Plus")`, fmt.Sprint(posts+3))
	page.Await(`part("Post", ".counts").textContent`, "2 calls, 0 errors, 1 panic")
	page.Await(`at("events").textContent.includes("board trapped in Post: panic: <b>panic</b>")`, "true")
	page.Await(`part("Refuse", ".counts").textContent`, "1 call, 1 error, 0 panics")

	// An update makes the verdicts stale until a poll confirms them, although it has not changed them.
	const isStale = `part("InvariantEvenPosts", "output").matches(".stale")`
	page.Await(isStale, "false")
	page.Evaluate(`var wasStale = false;
		new MutationObserver(() => wasStale ||= ` + isStale + `).observe(at("packages"), {subtree: true, attributes: true});
		send("Refuse", "[]")`)
	page.Await(`wasStale && !`+isStale, "true")

	// So does a poll that takes long.
	page.Evaluate(`var held = [], countedFetch = fetch;
		fetch = (url, options) => new Promise(resume => url === "/dashboard/answers" ? held.push(resume) : resume())
			.then(() => countedFetch(url, options)); null`)
	page.Await(`held.length`, "1")
	page.Evaluate(`var isOverdue = false; setTimeout(() => isOverdue = true, staleAfter)`)
	page.Await(`isOverdue && `+isStale, "true")

	// Its response confirms nothing, but that of a prompt one does.
	page.Evaluate(`held[0](); null`)
	page.Await(`held.length`, "2")
	if page.Evaluate(isStale) != "true" {
		t.Error("a late response has confirmed a verdict")
	}
	page.Evaluate(`fetch = countedFetch; held[1](); null`)
	page.Await(isStale, "false")

	// A page that is hidden, or gets no answers, shows no verdict.
	const setHidden = `Object.defineProperty(document, "hidden", {value: %t, configurable: true});
		document.dispatchEvent(new Event("visibilitychange")); answer("InvariantEvenPosts")`
	if got := page.Evaluate(fmt.Sprintf(setHidden, true)); got != "…" {
		t.Errorf("a hidden page shows %q", got)
	}
	page.Await(`openRequests`, "0")
	page.Evaluate(fmt.Sprintf(setHidden, false))
	page.Await(`answer("InvariantEvenPosts")`, "false")
	session, err := client.OpenSession(c.ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := session.Change(c.ctx, "board", fsm.Message{Kind: fsm.KindStop}); err != nil {
		t.Fatal(err)
	}
	page.Await(`answer("InvariantEvenPosts")`, `no answer: program "board" is stopped`)
	page.Await(header, "open: board is not running. "+agree)

	// The timeline of cluster up makes a third request.
	for script, want := range map[string]string{
		`mostRequests`:    "2",
		`wasFalselyGreen`: "false",
		`readableJSON(String.raw` + "`\"\\u003c \\\\u003c\"`)":         `"< \\u003c"`,
		`document.querySelectorAll("#packages :is(img, b, i)").length`: "0",
		fmt.Sprint(`document.documentElement.scrollWidth <= `, phone):  "true",
	} {
		if got := page.Evaluate(script); got != want {
			t.Errorf("%s is %s, want %s", script, got, want)
		}
	}

	// A move to another replica keeps the arguments, and the doubt about an update that is under way.
	page.Evaluate(`fetch = (url, options) => url.includes("/update/") ? new Promise(() => moveTo(` +
		browser.Quote("http://"+c.nodes[2].HTTPAddr()) + `)) : realFetch(url, options); send("Post", '["last"]')`)
	page.Await(`!at("moved").hidden && answer("Post")`, "unknown: the replica stopped answering")
	page.Await(`part("Post", "textarea").value + part("Plus", "textarea").value`, `["last"][2]`)
}
