package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

func NewVersionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:     "version",
		Short:   "Print version and build information",
		Example: "  cluster version --json",
		Args:    Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return BuildVersion().print(c.OutOrStdout(), asJSON)
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// version is what the build recorded about itself; fields that it did not are empty.
type version struct {
	Module   string `json:"module"`
	Version  string `json:"version"`
	Revision string `json:"revision"`
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Raft     string `json:"raft"`
	Wasmtime string `json:"wasmtime"`
}

func BuildVersion() version {
	v := version{Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Module, v.Version = info.Main.Path, info.Main.Version
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Revision = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	for _, dep := range info.Deps {
		switch {
		case dep.Path == "github.com/hashicorp/raft":
			v.Raft = dep.Version
		case strings.HasPrefix(dep.Path, "github.com/bytecodealliance/wasmtime-go/"): // its major version follows
			v.Wasmtime = dep.Version
		}
	}
	return v
}

// Program names what runs in the report of a run: the commit or, of a program that was installed by its module's version, that.
func (v version) Program() string { return cmp.Or(v.Revision, v.Version) }

func (v version) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(v)
	}
	_, err := io.WriteString(w, v.String())
	return err
}

// String is what people read.
func (v version) String() string {
	revision := v.Revision
	if v.Modified {
		revision += " (modified)"
	}
	return fmt.Sprintf("%s %s %s\n%s %s, raft %s, wasmtime-go %s\n", path.Base(v.Module), v.Version, revision, v.Go, v.Platform, v.Raft, v.Wasmtime)
}
