package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// NewVersionCommand returns the command "cluster version".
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

// version describes this build. Fields that the build did not record are empty.
type version struct {
	Module   string `json:"module"`
	Release  string `json:"release"`
	Version  string `json:"version"`
	Revision string `json:"revision"`
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Raft     string `json:"raft"`
	Wasmtime string `json:"wasmtime"`
}

// BuildVersion returns the version of the running program.
func BuildVersion() version {
	v := version{Release: buildid.Release, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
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
		case strings.HasPrefix(dep.Path, "github.com/bytecodealliance/wasmtime-go/"):
			// the import path continues with the major version, such as v48
			v.Wasmtime = dep.Version
		}
	}
	return v
}

// moduleVersion returns the module's version, or "" if the build recorded none.
func (v version) moduleVersion() string {
	if v.Version == "(devel)" {
		return ""
	}
	return v.Version
}

// Program identifies the build in the report of a run: by its commit, its module version, or its release.
func (v version) Program() string { return cmp.Or(v.Revision, v.moduleVersion(), v.Release) }

func (v version) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(v)
	}
	_, err := io.WriteString(w, v.String())
	return err
}

// String returns the output of --version.
func (v version) String() string {
	build := strings.TrimSpace(v.Release + " " + cmp.Or(v.Revision, v.moduleVersion()))
	if v.Modified {
		build += " (modified)"
	}
	return fmt.Sprintf("lockstep %s\n%s %s, raft %s, wasmtime-go %s\n", build, v.Go, v.Platform, v.Raft, v.Wasmtime)
}
