package ctl

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node/access"
)

func NewTokenCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "token",
		Short: "Create and revoke client tokens",
		Long: `Edits the token list in DIR, the directory created by "cluster certs init". Use "cluster certs list"
to show it.

The read role allows queries, status, logs and metrics. The backup role also allows backups,
archives and the inspection of raw memory, which has every secret of a program. The write role
allows everything.

A replica applies a change within two seconds after you copy the list (DIR/ID/tokens) to it.`,
		Example: `  cluster token add certs prometheus --role read
  cluster token add certs archive --role backup
  cluster token revoke certs prometheus`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newTokenAddCommand(), newTokenRevokeCommand())
	return c
}

func newTokenAddCommand() *cobra.Command {
	c := &cobra.Command{Use: "add DIR NAME --role read|backup|write", Args: cli.Arguments(2, 2),
		Short: "Create a client token",
		Long: `Writes a new token to DIR/NAME.token and adds it to the list DIR/tokens. DIR is the directory that
"cluster certs init" created. A replica accepts the token once you copy the list to it.`}
	role := c.Flags().String("role", "",
		"what the token allows: read (queries, status, logs, metrics), backup (also raw memory) or write (everything)")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := cli.MissingFlags(c, "role"); err != nil {
			return err
		}
		return withAuthority(args[0], func(a *access.Authority) error {
			path, err := a.AddToken(args[1], access.Role(*role))
			if err != nil {
				return err
			}
			list := filepath.Join(args[0], access.TokensFile)
			if *asJSON {
				return cli.PrintJSON(c, map[string]string{"name": args[1], "role": *role, "file": path, "list": list})
			}
			_, err = cli.Printf(c.OutOrStdout(), "The token is in %s. Copy %s to every replica's machine.\n", path,
				list)
			return err
		})
	}
	return c
}

func newTokenRevokeCommand() *cobra.Command {
	c := &cobra.Command{Use: "revoke DIR NAME", Args: cli.Arguments(2, 2),
		Short: "Revoke a client token",
		Long: `Removes the token from the list DIR/tokens and deletes DIR/NAME.token. DIR is the directory that
"cluster certs init" created. A replica accepts the token until you copy the new list to it.`}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		revoke := func(a *access.Authority) error { return a.RevokeToken(args[1]) }
		if err := withAuthority(args[0], revoke); err != nil {
			return err
		}
		list := filepath.Join(args[0], access.TokensFile)
		if *asJSON {
			return cli.PrintJSON(c, map[string]string{"name": args[1], "list": list})
		}
		_, err := cli.Printf(c.OutOrStdout(),
			"Copy %s to every replica's machine. A replica accepts the token until it has that file.\n", list)
		return err
	}
	return c
}
