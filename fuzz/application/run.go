package application

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// Run describes the workload of a run without faults.
type Run struct {
	// Name describes the workload.
	Name string
	// NoRounds is set if the run is known to produce no rounds: it sends only queries, and no module has a timer or
	// heartbeat. It is false if the workload uses existing canisters, since those may have timers.
	NoRounds bool
}

// GeneratedCalls is the Name of a Run whose calls are generated.
var GeneratedCalls = wording.Concat(wording.Words("every exported method with generated arguments"),
	wording.Variant(", from its Candid interface if it has one", ""))

// OpenRun is like Open for chaos.Run. It reads the fields Cluster.Dir, Seed and Clients of c, and sets those that
// describe the application. It may set c.Started, which a caller's own callback must then call. Unlike a chaos run,
// this one may resume a cluster that has canisters already, and may send Spec.Workload to the built-in canisters.
func (a *App) OpenRun(ctx context.Context, c *chaos.RunConfig) (r Run, err error) {
	if err := a.checkCorpus(); err != nil {
		return r, err
	}
	if err := a.openResumed(ctx, Resume{Dir: c.Cluster.Dir}); err != nil {
		return r, err
	}

	// The calls are generated unless the flags name some. A corpus needs generated calls too, to mix with its own.
	onlyQueries := !slices.ContainsFunc(a.Modules, func(m workload.Module) bool { return len(m.Updates) > 0 })
	var w *workload.Workload
	if len(a.Modules) > 0 && (!a.Spec.HasMessages() || a.Spec.Corpus != "") {
		r.Name = GeneratedCalls.String()
		err = a.probe(c)
	} else if w, err = a.runWorkload(c); err == nil {
		seed, clients := c.Seed, c.Clients
		c.Messages = func(client int) workload.Messages { return w.Stream(seed, client, clients) }
		r.Name, onlyQueries = w.Name(), w.OnlyQueries()
	}
	if err != nil {
		return r, err
	}

	ticks := slices.ContainsFunc(c.Modules, func(m workload.Module) bool { return m.Ticks })
	r.NoRounds, c.NoProperties = onlyQueries && len(c.Needed) == 0 && !ticks, a.Spec.NoProperties
	if err := a.runArguments(c); err != nil {
		return r, err
	}

	if a.Spec.Corpus != "" {
		r.Name = "the sequences of the corpus " + a.Spec.Corpus
		return r, a.playCorpus(ctx, c)
	}
	if a.Spec.Workload != "" && len(c.Needed) > 0 {
		bindWhenRunning(ctx, c, &w)
	}
	return r, nil
}

// bindWhenRunning makes a resumed run bind *w again before its clients start, so that it encodes the arguments for the
// cluster's Go packages. Their interfaces are unknown until the cluster runs.
func bindWhenRunning(ctx context.Context, c *chaos.RunConfig, w **workload.Workload) {
	var addresses []string
	c.Started = func(cluster *localcluster.Cluster) {
		addresses = nil // a start may be repeated with other ports
		for _, m := range cluster.Members() {
			addresses = append(addresses, m.HTTP)
		}
	}

	// The run calls c.Arguments once the cluster is up, so the binding is added to that callback.
	given, needed, giveArguments := c.Modules, c.Needed, c.Arguments
	c.Arguments = func(modules []workload.Module, principals map[string]string) error {
		stored := slices.DeleteFunc(slices.Clone(needed), func(name string) bool {
			return principals[name] == "" || slices.Contains(namesOf(modules), name)
		})
		packages, err := goPackagesOf(ctx, addresses, stored)
		if err != nil {
			return err
		}
		if *w, err = (*w).For(slices.Concat(given, packages)); err != nil || giveArguments == nil {
			return err
		}
		return giveArguments(modules, principals)
	}
}

// goPackagesOf returns those of a running cluster's named canisters that are Go packages.
func goPackagesOf(ctx context.Context, addresses, names []string) (packages []workload.Module, _ error) {
	client, err := node.NewClient(node.ClientConfig{Addresses: addresses})
	if err != nil {
		return nil, err
	}
	defer client.Close()

	for _, name := range names {
		// An error means that the canister is empty or gone, which its calls will report.
		did, err := client.Interface(ctx, name)
		if err != nil || !metadata.IsInterface(did) {
			continue
		}
		m, err := workload.InstalledGoPackage(name, did)
		if err != nil {
			return nil, wording.Errorf("the interface of canister %s: %w", name, err)
		}
		packages = append(packages, m)
	}
	return packages, nil
}

// tryArguments gives a.Modules their install arguments, which generating calls needs, and reports whether it could. In
// a resumed cluster, --init may refer to canisters that are not known yet. runArguments reports other errors.
func (a *App) tryArguments() bool {
	principals := appproperty.Principals(slices.Sorted(slices.Values(namesOf(a.Modules))))
	return a.giveArguments(a.Modules, principals) == nil
}

// probe makes the clients call every exported method with generated arguments.
func (a *App) probe(c *chaos.RunConfig) error {
	if a.tryArguments() {
		if err := a.dropBrokenGetters(); err != nil {
			return err
		}
	}

	modules, err := workload.CompleteModules(a.Modules, nil)
	if err != nil {
		return err
	}
	c.Generated = true
	seed := c.Seed
	c.Modules, c.Messages = modules, func(client int) workload.Messages {
		p, _ := workload.Probe(modules, seed, client) // it has succeeded for client 0
		return p
	}

	// The first calls may compile a module, to ask it about their values. That must precede the timed run.
	_, err = workload.Draw("calls", modules, nil, seed)
	return err
}

// playCorpus makes the clients play Spec.Corpus, with only some of the messages that they have.
func (a *App) playCorpus(ctx context.Context, c *chaos.RunConfig) error {
	if err := a.giveArguments(a.Modules, appproperty.Principals(namesOf(c.Modules))); err != nil {
		return err
	}
	if err := a.OpenCorpus(ctx, a.Spec.Corpus); err != nil {
		return err
	}
	script, err := a.corpus.script.Encode(c.Seed)
	if err != nil {
		return err
	}
	player, err := playback.NewPlayer(script, c.Seed, nil, a.Modules)
	if err != nil {
		return err
	}

	generated := c.Messages
	c.Messages = func(client int) workload.Messages { return player.Client(generated(client).Next) }
	return nil
}

// runWorkload returns the workload of a.Calls or of Spec.Workload, or else the default one. It sets c.Modules and
// c.Needed.
func (a *App) runWorkload(c *chaos.RunConfig) (w *workload.Workload, err error) {
	if a.Calls != nil {
		a.tryArguments()
		load, err := workload.Draw("calls", a.Modules, a.Calls, c.Seed)
		if err == nil {
			c.Drawn = load.Drawn
			w, c.Modules, err = load.Open("")
		}
		return w, err
	}

	if w = workload.Default(); a.Spec.Workload != "" {
		if w, err = a.parseWorkload(); err != nil {
			return nil, fmt.Errorf("--workload: %w", err)
		}
	}

	required := w.Canisters()
	if localcluster.HasCluster(c.Cluster.Dir) { // whether it has the required canisters is known only once it runs
		c.Needed, required = required, nil
	}
	if c.Modules, err = workload.CompleteModules(a.Modules, required); err != nil {
		return nil, fmt.Errorf("workload %s: %w with --module NAME=FILE", w.Name(), err)
	}
	return w.For(c.Modules)
}

// runArguments sets the install arguments of c.Modules. The principals of a resumed cluster's canisters are unknown
// until it runs, so c.Arguments then sets the environment variables and the arguments that refer to them.
func (a *App) runArguments(c *chaos.RunConfig) error {
	if localcluster.HasCluster(c.Cluster.Dir) && len(a.Modules) > 0 {
		if c.Arguments = a.giveArguments; strings.Contains(strings.Join(a.Spec.Inits, " "), "${") {
			return nil
		}
	}
	return a.giveArguments(c.Modules, appproperty.Principals(namesOf(c.Modules)))
}
