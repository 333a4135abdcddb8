package serve

import (
	"context"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

// installWithin limits one installation, which includes compiling the module.
const installWithin = 2 * time.Minute

// upModules are the programs that `cluster up` installs. With --detach, the parent process installs them, so that the
// user sees the build's progress and warnings.
type upModules struct {
	spec      application.Spec
	app       *application.App // nil without --module
	installed []application.Installation
	watch     bool
}

func (m *upModules) register(c *cobra.Command) {
	c.Flags().StringArrayVar(&m.spec.Modules, "module", nil,
		"a program to install: [NAME=]PATH, where PATH is the directory of a Go package, or a .wasm or .wat file "+
			"(repeatable)")
	c.Flags().StringArrayVar(&m.spec.Inits, "init", nil,
		"install argument of the --module, as in cluster run: ARG, or NAME=ARG if there are several modules "+
			"(repeatable; alias: --arg)")
	cli.Alias(c, "arg", "init")
	c.Flags().BoolVar(&m.watch, "watch", false, "upgrade the Go packages of --module after each edit, with their state")
}

// open builds and validates the modules, and compares them with those in the directory data.
func (m *upModules) open(c *cobra.Command, data string) error {
	switch {
	case m.watch && len(m.watched()) == 0:
		return cli.UsageError(c, errors.New("--watch needs a --module that is the directory of a Go package"))
	case len(m.spec.Modules) > 0:
		cli.SetStep(c, "checking the modules")
		m.app = cli.NewApp(c, m.spec)
		resume := application.Resume{Dir: data, Upgradable: m.upgradable()}
		if err := m.app.OpenInstall(c.Context(), resume); err != nil {
			return cli.AdviseUpgrade(m.app, err)
		}
		cli.WarnOfOutdated(m.app)
	case len(m.spec.Inits) > 0:
		return cli.UsageError(c, errors.New("--init is for --module"))
	}
	return nil
}

// watched returns the directories that --watch follows, by the names of their programs.
func (m *upModules) watched() map[string]string {
	if !m.watch {
		return nil
	}
	return application.PackageDirs(m.spec.Modules)
}

func (m *upModules) upgradable() []string { return slices.Collect(maps.Keys(m.watched())) }

// install installs the modules that the cluster lacks. It returns chaos.ErrInterrupted if stop is closed first.
func (m *upModules) install(ctx context.Context, stop <-chan struct{}, known ctl.LocalCluster) error {
	if m.app == nil {
		return nil
	}
	client, err := node.NewClient(node.ClientConfig{Addresses: known.Nodes, Timeout: installWithin})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := untilStopped(ctx, stop)
	defer cancel()
	member := strings.Trim(strings.TrimPrefix(known.Dashboard, "http://"), "/")
	m.installed, err = m.app.Install(ctx, application.Target{Client: client, Address: member,
		Cache: filepath.Join(known.Data, layout.ModulesDir), Upgradable: m.upgradable()})
	if err != nil && ctx.Err() != nil {
		return chaos.ErrInterrupted
	}
	return cli.AdviseUpgrade(m.app, err)
}

// stored returns the names of the cluster's programs that no --module names. Errors are ignored: they are only shown.
func (m *upModules) stored(ctx context.Context, known ctl.LocalCluster) (names []string) {
	client, err := node.NewClient(node.ClientConfig{Addresses: known.Nodes, Timeout: time.Second})
	if err != nil {
		return nil
	}
	defer client.Close()

	// A replica that is still applying its log may lack a program, or have one that was deleted.
	var newest node.StatusReport
	for _, address := range known.Nodes {
		if status, _ := client.Status(ctx, address); status.Round > newest.Round {
			newest = status
		}
	}

	for _, k := range newest.Canisters {
		if !slices.ContainsFunc(m.installed, func(i application.Installation) bool { return i.Name == k.Name }) {
			names = append(names, k.Name)
		}
	}
	return names
}

// print lists the canisters of --module.
func (m *upModules) print(w io.Writer) {
	for _, i := range m.installed {
		how := "installed"
		if i.Kept {
			how = "already installed, and keeps its state"
			if len(m.spec.Inits) > 0 {
				how += "; --init does not apply to it"
			}
		}
		if goterms.Of(m.app.Modules...).IsGo(i.Name) {
			cli.Printf(w, "program %s is %s\n", i.Name, how)
		} else {
			cli.Printf(w, "canister %s (%s) is %s\n", i.Name, i.Principal, how)
		}
	}
}
