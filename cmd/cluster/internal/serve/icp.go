package serve

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/node"
)

// icpNetwork is an entry of the list "networks" in icp.yaml.
type icpNetwork struct {
	Name    string `json:"name"`
	Mode    string `json:"mode"`
	URL     string `json:"url"`
	RootKey string `json:"root-key"`
}

// icpNetworkOf returns the icp.yaml entry for a local cluster. The name "local" makes it the icp tool's default
// network. The URL uses the host localhost, so that icp prints the addresses of canisters' web pages as
// http://ID.localhost:PORT.
func icpNetworkOf(c ctl.LocalCluster) icpNetwork {
	url := strings.Replace(strings.TrimSuffix(c.Dashboard, "/"), "//127.0.0.1:", "//localhost:", 1)
	return icpNetwork{Name: "local", Mode: "connected", URL: url, RootKey: "fetch"}
}

// inICPProject reports whether the working directory or one above it has an icp.yaml. Other users have no use for it.
func inICPProject() bool {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "icp.yaml")); err == nil {
			return true
		}
		if dir == filepath.Dir(dir) {
			break
		}
		dir = filepath.Dir(dir)
	}
	return false
}

func (n icpNetwork) print(w io.Writer) {
	fmt.Fprintf(w, "\nFor icp deploy, put this into icp.yaml:\n\nnetworks:\n"+
		"  - name: %s\n    mode: %s\n    url: %s\n    root-key: %s\n", n.Name, n.Mode, n.URL, n.RootKey)
}

// origins is the value of --allow-origin.
type origins struct{ list *[]string }

func allowOriginFlag(f *pflag.FlagSet, list *[]string) {
	f.Var(origins{list}, "allow-origin",
		"let web pages from this origin call programs from a browser, such as a development server at "+
			"http://localhost:5173 (repeatable)")
}

func (o origins) String() string { return strings.Join(*o.list, ",") }

func (origins) Type() string { return "origin" }

func (o origins) Set(origin string) error {
	*o.list = append(*o.list, origin)
	return node.ValidateOrigin(origin)
}
