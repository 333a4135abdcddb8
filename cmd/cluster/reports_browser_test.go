package main

import (
	_ "embed"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/dev/browser"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// unreadableJS lists the parts of a page that are too wide, cut off or too faint.
//
//go:embed testdata/unreadable.js
var unreadableJS string

func TestReportsInABrowser(t *testing.T) {
	longtest.Require(t, "builds a Go package, searches, simulates, and starts a browser")
	page, out := browser.Open(t), t.TempDir()
	for dir, args := range map[string][]string{"campaign": {"--seeds", "1-3"}, "run": {"--seed", "3"}} {
		var text strings.Builder
		args = append([]string{"chaos", "--module", "leases=../../examples/leases/buggy", "--duration", "8s",
			"--out", filepath.Join(out, dir)}, args...)
		if code := cli.Execute(t.Context(), newRootCommand(), cli.Streams{Out: &text, Err: &text}, args); code != 1 {
			t.Fatalf("exit code %d\n%s", code, &text)
		}
	}

	page.Call("Emulation.setDeviceMetricsOverride",
		map[string]any{"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": false}, nil)
	for _, name := range []string{"campaign/campaign.html", "campaign/search/report.html", "run/report.html"} {
		path := filepath.Join(out, name)
		if _, err := os.Stat(path); err != nil {
			t.Fatal(err)
		}
		page.Call("Page.navigate", map[string]any{"url": "file://" + path}, nil)
		page.Await(`location.pathname.endsWith(`+browser.Quote(name)+`) && document.readyState`, "complete")

		for _, scheme := range []string{"light", "dark"} {
			features := []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}
			page.Call("Emulation.setEmulatedMedia", map[string]any{"features": features}, nil)
			if found := page.Evaluate(unreadableJS); found != "" {
				t.Errorf("%s, %s:\n%s", name, scheme, found)
			}
		}
	}

	// The table of faults has the chart's times. A fault that is active at the end has no known effect.
	page.Evaluate(`Object.assign(data.faults[0], {open: true, hit: 0}); draw()`)
	for script, want := range map[string]string{
		`[...document.querySelectorAll("#faults tr")].filter((row, i) =>
			/\bat \d/.test(row.innerText) || !row.innerText.includes(data.faults[i].a.toFixed(3))).length`: "0",
		`document.querySelectorAll('#chart rect[rx][opacity="1"]:not([fill="var(--paper)"])').length -
			data.faults.filter(f => f.hit).length`: "0",
	} {
		if got := page.Evaluate(script); got != want {
			t.Errorf("%s is %s, want %s", script, got, want)
		}
	}
}
