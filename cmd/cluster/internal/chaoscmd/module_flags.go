package chaoscmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// ModuleFlags are the flags that name a user's modules and their updates, for a command outside this package.
type ModuleFlags struct{ own ownOptions }

// Register adds --module, --workload, --did, --init, --caller and --call to c.
func (m *ModuleFlags) Register(c *cobra.Command) {
	all := &cobra.Command{}
	m.own.register(all)
	for _, name := range []string{"module", "workload", "did", "init", "caller", "call"} {
		c.Flags().AddFlag(all.Flags().Lookup(name))
	}
	cli.Alias(c, "arg", "init")
}

// Load reads the files that the flags name. It returns nil without --module.
func (m *ModuleFlags) Load(c *cobra.Command) (*workload.Load, error) {
	if len(m.own.modules) == 0 && m.own.flags() != "" {
		return nil, cli.UsageError(c, errors.New("--did, --init, --caller, --call and --workload are for --module"))
	}
	if err := m.own.check(); err != nil {
		return nil, cli.UsageError(c, err)
	}
	if err := m.own.open(c); err != nil {
		return nil, err
	}
	return m.own.load(1)
}
