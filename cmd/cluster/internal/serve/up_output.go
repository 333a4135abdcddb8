package serve

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// announce reports that the cluster is ready. Only now does a new folder displace an old one.
func (o *upOptions) announce(c *cobra.Command, known ctl.LocalCluster) error {
	cli.SetStep(c, "")
	o.isReady = true

	var removed []string
	if o.chosen != "" {
		var err error
		if removed, err = removeOldFolders(filepath.Dir(o.chosen)); err != nil {
			cli.Println(c.ErrOrStderr(), "warning: remove the folders of earlier clusters:", err)
		}
	}
	return o.print(c, known, removed)
}

func (o *upOptions) print(c *cobra.Command, known ctl.LocalCluster, removed []string) error {
	again := o.continueCommand(c, known.Data)
	if o.asJSON {
		return cli.PrintJSON(c, struct {
			ctl.LocalCluster
			Continue  string                     `json:"continue"`
			Removed   []string                   `json:"removed,omitempty"`
			ICP       icpNetwork                 `json:"icp_network"`
			Canisters []application.Installation `json:"canisters,omitempty"`
		}{known, again, removed, icpNetworkOf(known), o.modules.installed})
	}

	w := c.OutOrStdout()
	var pids, urls []string
	for i, address := range known.Nodes {
		fmt.Fprintf(w, "n%-3d http://%s\n", i+1, address)
		urls = append(urls, "http://"+address)
		pids = append(pids, fmt.Sprintf("n%d=%d", i+1, known.PIDs[i]))
	}
	cli.Printf(w, "pids %s\n", strings.Join(pids, " "))
	cli.Printf(w, "data %s\n", known.Data)
	if o.chosen != "" {
		cli.Printf(w, "It is kept after the cluster ends. To continue from it:\n  %s\n", again)
	}
	for _, dir := range removed {
		cli.Printf(w, "removed %s: a working directory keeps its newest %d clusters\n", dir, keptFolders)
	}
	o.modules.print(w)

	program := "" // the one that the examples name
	if stored := o.modules.stored(c.Context(), known); len(stored) > 0 {
		cli.Printf(w, "stored programs: %s\n", strings.Join(stored, ", "))
		program = stored[0]
	}
	if len(o.modules.installed) > 0 {
		program = o.modules.installed[0].Name
	}

	next := "cluster install NAME PATH"
	if program != "" {
		next = "cluster call " + program + " METHOD"
	}
	cli.Printf(w, "\nThe cluster is ready. Look at it in a browser: %s\n"+
		"Try cluster status, and %s; cluster down ends it.\n", known.Dashboard, next)
	if program != "" && cli.NewScreen(w).Terminal { // without a name, the log begins with a screen of Raft
		cli.Printf(w, "cluster logs %s shows what it prints.\n", program)
	}
	cli.Printf(w, "Generated clients find it with:\nexport LOCKSTEP_URL=%s\n", strings.Join(urls, ","))
	if known.Faults {
		fmt.Fprintln(w, "Break it: cluster fault kill leader --for 5s")
	}
	if len(o.modules.installed) == 0 && inICPProject() { // with --module there is nothing to deploy
		icpNetworkOf(known).print(w)
	}
	return nil
}

// continueCommand returns the command that starts the cluster in dir again. The folder has its size and its programs.
func (o *upOptions) continueCommand(c *cobra.Command, dir string) string {
	except := []string{"data", "nodes", "init"}
	if !o.modules.watch { // after an edit, --module would be refused
		except = append(except, "module")
	}
	return c.CommandPath() + testcmd.CommandLine("--data", dir) + testcmd.GivenFlags(c, except...)
}
