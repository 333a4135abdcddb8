package initcmd

import (
	"crypto/sha256"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/goprogram/goversion"
	"github.com/lockstep-raft/lockstep/internal/run/application"
)

// NewBuildCommand returns `cluster build`.
func NewBuildCommand() *cobra.Command {
	var out string
	var asJSON bool
	c := &cobra.Command{
		Use:     "build DIR",
		Short:   "Build an ordinary Go package as a WebAssembly module",
		GroupID: cli.GroupSetUp,
		Long: `Builds the Go package in DIR, and writes its module. The same source and Go version give the same
bytes. Commands that take a module also take DIR itself; the file is for keeping a version, or for a
machine without Go. The build needs ` + goversion.Range() + `, and changes nothing in DIR.

  func New() *T                  returns the state; it may take the install argument
  func (t *T) Put(k, v string)   an exported method is an update, here "put"
  //lockstep:query               above a method, makes it a query
  func (t *T) InvariantX() error a property, which run, fuzz and chaos check

A package with a state machine for hashicorp/raft needs none of these: see docs/raft-fsm.md.
docs/go-programs.md has the rest. Exit codes: 0 written, 3 nothing was written.`,
		Example: "  cluster build ./locks\n  cluster build ./locks --out locks-v1.wasm",
		Args:    cli.Arguments(1, 1),
		RunE:    func(c *cobra.Command, args []string) error { return build(c, args[0], out, asJSON) },
	}
	c.Flags().StringVarP(&out, "out", "o", "",
		"`file` to write (default: DIR's name with .wasm, in the current directory)")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// built is the result of `cluster build`.
type built struct {
	File   string `json:"file"`
	Bytes  uint64 `json:"bytes"`
	Module string `json:"module"` // SHA-256
}

func build(c *cobra.Command, dir, out string, asJSON bool) error {
	if _, err := os.Stat(dir); err != nil {
		return err
	} else if !gobuild.IsPackage(dir) {
		return cli.UsageError(c, fmt.Errorf("%s is a file: name the directory of a Go package", dir))
	}
	m, err := cli.NewApp(c, application.Spec{}).ReadModule(c.Context(), dir)
	if err != nil {
		return err
	}
	wasm := m.Wasm
	if _, err := workload.ParseModule("module", wasm); err != nil {
		return fmt.Errorf("the module of %s cannot be installed: %w", dir, m.WithSizeAdvice(err))
	}
	if out == "" {
		out = application.ModuleName(dir) + ".wasm"
	}
	if err := os.WriteFile(out, wasm, 0o666); err != nil {
		return err
	}
	b := built{File: out, Bytes: uint64(len(wasm)), Module: fmt.Sprintf("%x", sha256.Sum256(wasm))}
	if asJSON {
		return cli.PrintJSON(c, b)
	}
	_, err = cli.Printf(c.OutOrStdout(), "wrote %s (%s), module %s\n", b.File, cli.BytesText(b.Bytes), b.Module)
	return err
}
