package initcmd

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// NewBuildCommand returns `cluster build`.
func NewBuildCommand() *cobra.Command {
	var o buildOptions
	c := &cobra.Command{
		Use:   "build DIR",
		Short: "Generate a Go package's typed client, or build the package as a WebAssembly module",
		Long: `Builds the Go package in DIR, and writes its module. The same source and Go version give the same
bytes. Commands that take a module also take DIR itself; the file is for keeping a version, or for a
machine without Go. The build needs ` + goversion.Required() + `, and edits none of your code.

  func New() *T                  returns the state; it may take the install argument
  func (t *T) Put(k, v string)   an exported method is an update, here "put"
  //lockstep:query               above a method, makes it a query
  //lockstep:every 10s           above an update without arguments, makes the leader call it
  func (t *T) InvariantX() error a property, which run, fuzz and chaos check

--client writes a typed Go client for the package, as the file client.go in another directory,
and the code that a Go module's clients share, in its folder internal/lockstep_client. It replaces
only files that it has generated. The WebAssembly module is then written only with --out. If a
//go:generate line has this command, "cluster up --watch" keeps the client up to date.

A package with a state machine for hashicorp/raft needs no New: see docs/raft-fsm.md.
docs/go-programs.md has the rest. Exit codes: 0 written, 3 nothing was written.`,
		Example: `  cluster build ./locks
  cluster build ./locks --out locks-v1.wasm
  cluster build ./locks --client ./locks/client`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error { return o.build(c, args[0]) },
	}
	o.register(c)
	return c
}

// ParseClientArgs returns DIR and --client of the arguments of `cluster build`. It reports whether they are valid, and
// ask for a client.
func ParseClientArgs(args []string) (dir, client string, ok bool) {
	var o buildOptions
	c := &cobra.Command{}
	o.register(c)
	if c.ParseFlags(args) != nil || c.Flags().NArg() != 1 {
		return "", "", false
	}

	dir = c.Flags().Arg(0)
	return dir, o.client, dir != "" && o.hasClientDir()
}

type buildOptions struct {
	out, client string
	asJSON      bool
}

func (o *buildOptions) register(c *cobra.Command) {
	c.Flags().StringVarP(&o.out, "out", "o", "",
		"`file` to write (default: DIR's name with .wasm, in the current directory)")
	c.Flags().StringVar(&o.client, "client", "", "`directory` in which to write a typed Go client")
	c.Flags().BoolVar(&o.asJSON, "json", false, "print JSON")
}

// hasClientDir reports whether --client can be the name of a directory.
func (o *buildOptions) hasClientDir() bool {
	return o.client != "" && !strings.HasSuffix(o.client, ".go")
}

// built is the result of `cluster build`.
type built struct {
	File   string `json:"file,omitempty"`
	Bytes  uint64 `json:"bytes,omitempty"`
	Module string `json:"module,omitempty"` // SHA-256
	Client string `json:"client,omitempty"`
	// Library is the folder of the code that the module's clients share, if that has changed.
	Library string `json:"library,omitempty"`
}

func (o *buildOptions) build(c *cobra.Command, dir string) error {
	if _, err := os.Stat(dir); err != nil {
		return err
	} else if !gobuild.IsPackage(dir) {
		return cli.UsageError(c, fmt.Errorf("%s is a file: name the directory of a Go package", dir))
	}
	if c.Flags().Changed("client") && !o.hasClientDir() {
		return cli.UsageError(c, fmt.Errorf("--client %q: want a directory, such as ./client", o.client))
	}

	// The module is built first and written last, so that a refusal of either leaves nothing behind.
	app := cli.NewApp(c, application.Spec{})
	var b built
	var wasm []byte
	if o.client == "" || o.out != "" {
		m, err := app.ReadModule(c.Context(), dir)
		if err != nil {
			return err
		}
		if _, err := workload.ParseModule("module", m.Wasm); err != nil {
			return fmt.Errorf("the module of %s cannot be installed: %w", dir, m.WithSizeAdvice(err))
		}
		wasm = m.Wasm
	}

	if o.client != "" {
		written, err := app.WriteClient(c.Context(), dir, o.client)
		if err != nil {
			return err
		}
		b.Client, b.Library = written.File, written.Copy
	}
	if wasm != nil {
		b.File = cmp.Or(o.out, workload.ModuleName(dir)+".wasm")
		b.Bytes, b.Module = uint64(len(wasm)), fmt.Sprintf("%x", sha256.Sum256(wasm))
		if err := os.WriteFile(b.File, wasm, 0o666); err != nil {
			return err
		}
	}
	return o.print(c, b)
}

func (o *buildOptions) print(c *cobra.Command, b built) (err error) {
	if o.asJSON {
		return cli.PrintJSON(c, b)
	}
	if b.File != "" {
		_, err = cli.Printf(c.OutOrStdout(), "wrote %s (%s), module %s\n", b.File, cli.BytesText(b.Bytes), b.Module)
	}
	for _, path := range []string{b.Library, b.Client} {
		if path != "" && err == nil {
			_, err = cli.Printf(c.OutOrStdout(), "wrote %s\n", path)
		}
	}
	return err
}
