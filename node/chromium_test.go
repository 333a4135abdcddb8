package node

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/browser"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// inBrowser returns the final DOM of a local page.
func inBrowser(t *testing.T, url string, more ...string) string {
	t.Helper()
	program, args := browser.Command(t)
	args = append(args, "--dump-dom")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, program, append(append(args, more...), url)...)
	var faults strings.Builder
	command.Stderr, command.WaitDelay = &faults, 10*time.Second
	page, err := command.Output()
	if err != nil {
		t.Errorf("%v\n%s", err, faults.String())
	}
	return string(page)
}

// TestAPageOpensInABrowser: a canister's page runs in a browser. What it asks for below /v1 reaches the canister too.
func TestAPageOpensInABrowser(t *testing.T) {
	c, client := startCounting(t, 1, 0, nil)
	c.site(client, "page",
		`(record { status_code = 201 : nat16; headers = vec { record { "Content-Type"; "text/html" } };
		body = blob "<body><script>
		const ask = new XMLHttpRequest(); ask.open('GET', '/v1/status', false); ask.send();
		document.body.append(location.hostname + ' ' + ask.status)</script>" })`)
	_, port, _ := strings.Cut(c.nodes[0].HTTPAddr(), ":")
	if page := inBrowser(t, "http://page.localhost:"+port+"/"); !strings.Contains(page, "page.localhost 201") {
		t.Errorf("%s", page)
	}
}

// A page that is opened by the parameter canisterId never runs with the origin of /v1. The browser is redirected to the
// canister's host or, at any other name of the node, confines the page.
func TestAPageAtTheNodesHostCannotReachTheAPI(t *testing.T) {
	longtest.Require(t, "starts two browsers")
	c, client := startCounting(t, 1, 0, func(cfg *Config) { cfg.AllowHosts = []string{"node.localhost"} })
	c.site(client, "page",
		`(record { status_code = 201 : nat16; headers = vec { record { "Content-Type"; "text/html" } };
		body = blob "<body><script>
		const ask = new XMLHttpRequest(); ask.open('GET', '/v1/status', false);
		try { ask.send() } catch {}
		document.body.append(origin + ' gets ' + ask.status)</script>" })`)
	_, port, _ := strings.Cut(c.nodes[0].HTTPAddr(), ":")
	id := canister.PrincipalText(canister.Principal(2))
	for host, want := range map[string]string{
		"127.0.0.1":      "http://" + id + ".localhost:" + port + " gets 201",
		"node.localhost": "null gets 0",
	} {
		if page := inBrowser(t, "http://"+host+":"+port+"/?canisterId="+id); !strings.Contains(page, want) {
			t.Errorf("at %s: want %q in %s", host, want, page)
		}
	}
}

// talker prints text that looks like HTML.
const talker = `(module (import "ic0" "debug_print" (func $print (param i32 i32))) (memory 1)
  (data (i32.const 0) "<b>markup</b>")
	(func (export "canister_init") (call $print (i32.const 0) (i32.const 13))))`

// TestDashboardInABrowser: the page shows the replicas, the canisters and what they print, as text.
func TestDashboardInABrowser(t *testing.T) {
	c, client := startCounting(t, 1, 0, nil)
	c.installModule(client, "talker", []byte(talker))
	page := inBrowser(t, "http://"+c.nodes[0].HTTPAddr()+"/", "--virtual-time-budget=3000")
	for _, part := range []string{"The one replica runs.", `<td>leader</td><td class="number">`,
		`<th class="number">term`, "<td>talker</td>", "program=talker principal=",
		"<b>talker</b> &lt;b&gt;markup&lt;/b&gt;"} {
		if !strings.Contains(page, part) {
			t.Errorf("%q is not in the page:\n%s", part, page)
		}
	}
}

// A restart replays rounds. Their events stay in their places, with their times, also if the program is gone.
func TestDashboardKeepsTheTimesOfReplayedEvents(t *testing.T) {
	c, client := startCounting(t, 1, 0, nil)
	page := browser.Open(t)
	c.installModule(client, "faulty", []byte(`(module (memory 1) (func (export "canister_update fail") unreachable))`))
	if _, err := client.Update(c.ctx, "faulty", "fail", nil); err != nil {
		t.Fatal(err)
	}
	c.mustChange(client, "faulty", fsm.Message{Kind: fsm.KindStop})
	c.mustChange(client, "faulty", fsm.Message{Kind: fsm.KindDelete})

	page.Call("Page.navigate", map[string]any{"url": "http://" + c.nodes[0].HTTPAddr() + "/"}, nil)
	const lines = `[...at("events").children].map(item => eventLines.get(item))`
	const ofRounds = lines + `.filter(l => /^(trapped|module installed)/.test(l.text))`
	page.Await(ofRounds+`.length`, "3")
	times := page.Evaluate(ofRounds + `.map(l => l.time)`)

	c.stop(0)
	c.start(0)
	c.installModule(client, "later", []byte(`(module (memory 1))`))

	// The page that has stayed open has both logs, and a new one only that of the replay.
	for range 2 {
		page.Await(lines+`.some(l => /^module installed.*later/.test(l.text))`, "true")
		if got := page.Evaluate(ofRounds + `.slice(1).map(l => l.time)`); got != times {
			t.Errorf("the events have the times %s, and had %s before the restart", got, times)
		}
		page.Await(lines+`.every((l, i, all) => i === 0 || new Date(l.time) <= new Date(all[i - 1].time))`, "true")

		page.Evaluate(`at("events").replaceChildren()`) // so that only the next page has the awaited line
		page.Call("Page.navigate", map[string]any{"url": "http://" + c.nodes[0].HTTPAddr() + "/"}, nil)
	}

	// Neither old replayed lines nor lines whose time is ahead push out a new one.
	page.Await(lines+`.some(l => /^module installed.*later/.test(l.text))`, "true")
	page.Evaluate(`{
		const time = offset => new Date(Date.now() + offset).toJSON();
		const some = (n, number, text, offset) => Array(n).fill({number, text, level: "INFO", time: time(offset)});
		showEvents({next: nextLine, logged: {1001: time(-1), 1003: time(1)}, lines: [
			...some(eventsKept, 1001, "ahead", 1e6), ...some(1, 1002, "new", 0), ...some(eventsKept, 1003, "replayed", -1e6)]});
	}`)
	if got := page.Evaluate(`[...new Set(` + lines + `.map(l => l.text))].join()`); !strings.HasSuffix(got, "new") {
		t.Errorf("the events are %s, want the new one last", got)
	}
}
