package ctl

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node/access"
)

func NewCertsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "certs",
		Short: "Create and renew TLS certificates",
		Long: `Manages a certificate authority in the directory DIR. Each replica gets a directory DIR/ID, which
you copy to its machine. DIR/ca.key signs the certificates: keep it off the replicas' machines.
Clients need DIR/ca.crt and a token.

A HOST is a host name or IP address that clients use to reach the replica. Loopback is always
included. A running replica reloads changed files within two seconds.`,
		Example: `  cluster certs init certs n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3,db3.example.org
  cluster node --id n1 … --certs certs/n1 --tokens certs/n1/tokens
  cluster status --node 10.0.0.1:8000 --ca certs/ca.crt --token-file certs/read.token`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(
		issuingCommand(&cobra.Command{Use: "init DIR ID[=HOST,…]…", Args: cli.Arguments(2, math.MaxInt),
			Short: "Create a CA, a certificate for each replica, and a read and a write token",
			Long: `Creates a certificate authority (CA) in DIR, a certificate for each replica in DIR/ID, and the
client tokens DIR/read.token and DIR/write.token.` + hostsHelp}, access.Create, (*issue).first),
		issuingCommand(&cobra.Command{Use: "add DIR ID[=HOST,…]…", Args: cli.Arguments(2, math.MaxInt),
			Short: "Create the certificate of a new replica",
			Long: `Creates a certificate for each new replica in DIR/ID. DIR is the directory that "cluster certs init"
created.` + hostsHelp}, access.Open, (*issue).add),
		issuingCommand(&cobra.Command{Use: "renew DIR [ID[=HOST,…]]…", Args: cli.Arguments(1, math.MaxInt),
			Short: "Renew the keys and certificates of the named replicas (default: all)",
			Long: `Renews the keys and certificates of the named replicas, or of all. DIR is the directory that
"cluster certs init" created. A replica keeps its hosts unless you list new ones.` + hostsHelp},
			access.Open, (*issue).renew),
		newCertsListCommand())
	return c
}

// hostsHelp ends the help of the commands that issue certificates.
const hostsHelp = `

ID is a replica's name. A HOST is a host name or IP address that clients use to reach it. Loopback
is always included.`

// issue holds the state of a command that issues certificates.
type issue struct {
	*access.Authority
	dir string
	// wanted are the replicas to issue certificates for; known are the replicas that already have a certificate.
	wanted, known []access.Member
	advice        string
	asJSON        bool
}

// issuingCommand adds the flags and RunE of a command that issues certificates. open opens or creates the authority.
// prepare does the command's own work before any certificate is issued, such as validating the list of wanted members.
func issuingCommand(c *cobra.Command, open func(string) (*access.Authority, error),
	prepare func(*issue) error) *cobra.Command {
	const day = 24 * time.Hour
	days := c.Flags().Int("days", 365, "number of days for which the certificates are valid")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if most := int(access.AuthorityLife / day); *days < 1 || *days > most {
			return cli.UsageError(c, fmt.Errorf("--days is %d, must be 1 to %d", *days, most))
		}
		i := issue{dir: args[0], asJSON: *asJSON}
		if i.wanted, err = parseCertified(args[1:]); err != nil {
			return cli.UsageError(c, err)
		}
		if i.Authority, err = open(i.dir); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, i.Close()) }()
		if i.known, err = i.Members(); err != nil {
			return err
		}
		if err := prepare(&i); err != nil {
			return err
		}
		return i.run(c, time.Now().Add(time.Duration(*days)*day))
	}
	return c
}

// parseCertified reads arguments of the form ID[=HOST,…].
func parseCertified(args []string) (members []access.Member, err error) {
	for _, arg := range args {
		id, hosts, given := strings.Cut(arg, "=")
		m := access.Member{ID: id, Hosts: []string{}}
		if given {
			m.Hosts = strings.Split(hosts, ",")
		}
		if indexOfCertified(members, id) >= 0 {
			err = errors.Join(err, fmt.Errorf("%s is named twice: list its hosts with commas", id))
		}
		members, err = append(members, m), errors.Join(err, m.Validate())
	}
	return members, err
}

func indexOfCertified(members []access.Member, id string) int {
	return slices.IndexFunc(members, func(m access.Member) bool { return m.ID == id })
}

const startAdvice = "Copy each folder to its replica's machine, and start the replica with " +
	"--certs FOLDER --tokens FOLDER/" + access.TokensFile + "."

func (i *issue) first() error {
	read, readErr := i.AddToken("read", access.Read)
	write, writeErr := i.AddToken("write", access.Write)
	i.advice = fmt.Sprintf("%s\nClients need --ca %s, and --token-file %s or %s.", startAdvice,
		filepath.Join(i.dir, access.AuthorityFile), write, read)
	return errors.Join(readErr, writeErr)
}

func (i *issue) add() error {
	for _, m := range i.wanted {
		if indexOfCertified(i.known, m.ID) >= 0 {
			return fmt.Errorf("%s has a certificate in %s: cluster certs renew replaces it", m.ID, i.dir)
		}
	}
	i.advice = startAdvice
	return nil
}

func (i *issue) renew() error {
	if len(i.wanted) == 0 {
		i.wanted = i.known
	}
	if len(i.wanted) == 0 {
		return fmt.Errorf("%s has no replica's folder: cluster certs add makes them", i.dir)
	}
	for n, m := range i.wanted {
		at := indexOfCertified(i.known, m.ID)
		if at < 0 {
			return fmt.Errorf("%s has no certificate in %s: cluster certs add makes it", m.ID, i.dir)
		}
		if len(m.Hosts) == 0 {
			i.wanted[n].Hosts = i.known[at].Hosts
		}
	}
	i.advice = "Copy each folder to its replica's machine. A running replica uses it within two seconds."
	return nil
}

func (i *issue) run(c *cobra.Command, expires time.Time) error {
	// Extend the authority if a certificate would outlive it. The minute of slack is for a new authority, whose longest
	// certificates expire at almost the same time as it does.
	if end := i.Expires(); expires.Sub(end) > time.Minute {
		if err := i.Extend(); err != nil {
			return err
		}
		i.advice += fmt.Sprintf("\nThe authority is renewed too. All clients and replicas need the new %s by %s.",
			filepath.Join(i.dir, access.AuthorityFile), end.Format(time.DateOnly))
	}
	for n := range i.wanted {
		i.wanted[n].Expires = expires.UTC().Truncate(time.Second)
		if err := i.Issue(i.wanted[n]); err != nil {
			return err
		}
	}
	if i.asJSON {
		return cli.PrintJSON(c, map[string]any{"authority_expires": i.Expires(), "replicas": i.wanted})
	}
	for _, m := range i.wanted {
		cli.Printf(c.OutOrStdout(), "%s: for %s, until %s\n", filepath.Join(i.dir, m.ID),
			strings.Join(append(m.Hosts, "loopback"), ", "), expires.UTC().Format(time.DateOnly))
	}
	_, err := cli.Println(c.OutOrStdout(), i.advice)
	return err
}

// withAuthority opens the authority in dir, calls do, and closes it.
func withAuthority(dir string, do func(*access.Authority) error) error {
	a, err := access.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(do(a), a.Close())
}

func newCertsListCommand() *cobra.Command {
	c := &cobra.Command{Use: "list DIR", Args: cli.Arguments(1, 1),
		Short: "List the certificates and tokens",
		Long:  `Lists the certificates and tokens in DIR, the directory that "cluster certs init" created.`}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		return withAuthority(args[0], func(a *access.Authority) error {
			members, err := a.Members()
			tokens, tokensErr := a.Tokens()
			if err := errors.Join(err, tokensErr); err != nil {
				return err
			}
			if *asJSON {
				return cli.PrintJSON(c, map[string]any{"authority_expires": a.Expires(), "replicas": members,
					"tokens": tokens})
			}
			t := cli.NewTable(c.OutOrStdout())
			fmt.Fprintf(t, "CERTIFICATE\tEXPIRES\tHOSTS\n(authority)\t%s\t-\n", a.Expires().Format(time.DateOnly))
			for _, m := range members {
				fmt.Fprintf(t, "%s\t%s\t%s\n", m.ID, m.Expires.Format(time.DateOnly),
					cli.OrDash(strings.Join(m.Hosts, ",")))
			}
			fmt.Fprint(t, "\nTOKEN\tROLE\n")
			for _, token := range tokens {
				fmt.Fprintf(t, "%s\t%s\n", token.Name, token.Role)
			}
			return t.Flush()
		})
	}
	return c
}
