package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// guideContext is what a page takes for granted. Its reader also has the bank of cluster init, and the files in
// testdata/guides.txtar.
type guideContext struct {
	from     string   // the heading at which to begin; TestTutorial follows the text above it
	setup    string   // shell commands that run first
	commands []string // one for each sample that does not directly follow its command, in order
}

var guideContexts = map[string]guideContext{
	"backups.md":        {setup: "cluster up --module ./bank --detach"},
	"local-clusters.md": {setup: "cluster up --module ./bank --data ./mine --faults --detach"},
	"properties.md": {
		setup: `sed -i 's/b.balances\[from\] -= uint64(amount)/b.balances[from] = 0/' bank/bank.go`,
	},
	"failures.md": {commands: []string{
		"cluster chaos --module ./vault --plan calm.plan",
		"cluster chaos --module ./bank --plan idle.plan",
		"cluster chaos --module ./bank --plan calm.plan --limits Fuel=1000",
	}},
	"clustertest.md": {
		from: "\n## Read a failure",
		// The example's test judges the package in its working directory.
		setup: `go test -C examples/leases/fixed -c -o "$PWD/leases.test"
			cp -r examples/leases/buggy leases
			printf 'module example.com/leases\n\ngo 1.24\n' >leases/go.mod

			mkdir fixed worker && cp leases/go.mod examples/leases/fixed/leases.go fixed
			sed 's/(ctx, leases.TTL)/(ctx, time.Minute)/; /asked := /d
				s|asked.Add(leases.TTL)|time.Now().Add(leases.TTL*9/10)|' examples/leases/worker/worker.go >worker/late
			printf '{"Replace": {"worker.go": "%s"}}' "$PWD/worker/late" >overlay.json
			go test -C examples/leases/worker -c -overlay "$PWD/overlay.json" -o "$PWD/worker.test"`,
		commands: []string{"cd worker && ../worker.test", "cd leases && ../leases.test -test.run '^TestLeases$'"},
	},
	"tutorial.md": {from: "\n## Next"},
}

// TestGuides compares each sample of output in the README and the guides with a real run.
func TestGuides(t *testing.T) {
	pages, _ := filepath.Glob("../../docs/*.md") // the pattern is valid
	if len(pages) < len(guideContexts) {
		t.Fatalf("only %d guides were found", len(pages))
	}
	t.Parallel()

	for _, page := range append(pages, "../../README.md") {
		t.Run(filepath.Base(page), func(t *testing.T) {
			context := guideContexts[filepath.Base(page)]
			steps := samplesOf(t, readText(t, page), context)
			if len(steps) == 0 {
				return
			}
			longtest.Require(t, "builds Go packages, and starts clusters of processes")
			t.Parallel()

			r := newReader(t)
			r.env = append(r.env, goReplicaSettings()...)
			r.extract("testdata/guides.txtar")
			r.follow(pageStep{code: "cluster init bank\n" + context.setup})

			for _, step := range steps {
				r.follow(step)
			}
		})
	}
}

// samplesOf returns the steps of a page that have a sample, each with its command.
func samplesOf(t *testing.T, page string, context guideContext) []pageStep {
	start := strings.Index(page, context.from)
	if start < 0 {
		t.Fatalf("the page has no heading %q", context.from)
	}

	var steps []pageStep
	commands := context.commands
	for _, step := range parsePage(page[start:]) {
		if step.sample == "" {
			continue
		}
		if step.code == "" {
			if len(commands) == 0 {
				t.Fatalf("put the command directly above this sample, or into guideContexts:\n%s", step.sample)
			}
			step.code = commands[0]
			commands = commands[1:]
		}
		steps = append(steps, step)
	}

	if len(commands) > 0 {
		t.Fatalf("the page has no samples for %q", commands)
	}
	return steps
}
