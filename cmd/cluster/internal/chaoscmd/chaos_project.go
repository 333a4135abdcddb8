package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// projectFile is the project configuration file of icp, the Internet Computer's command-line tool. icp takes the
// cluster's URL from this file, and cannot read it from the environment.
const projectFile = "icp.yaml"

const maxProjectBytes = 1 << 20

// projectAddress returns the loopback address at which the project file at path (icp.yaml) expects a cluster, or "" if
// it does not name exactly one. The network named "local", which the icp tool uses by default, takes precedence.
// Problems with the file, other than its absence, are reported through note.
func projectAddress(path string, note func(string)) string {
	addresses, err := loopbackNetworks(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		note(fmt.Sprintf("%s is ignored: %v", path, err))
	case len(addresses) == 1:
		return addresses[0]
	case len(addresses) == 0:
		note(path + " has no connected network on loopback, so icp will not find this cluster")
	default:
		note(fmt.Sprintf("%s names %s: choose one with --listen", path, strings.Join(addresses, " and ")))
	}
	return ""
}

func loopbackNetworks(path string) (addresses []string, _ error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxProjectBytes+1))
	if len(text) > maxProjectBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxProjectBytes)
	}
	if err == nil {
		text, err = textfile.Decode(text)
	}
	var project struct{ Networks []yaml.Node }
	if err := cmp.Or(err, yaml.Unmarshal(text, &project)); err != nil {
		return nil, err
	}
	for _, entry := range project.Networks {
		var network struct{ Name, Mode, URL string }
		// Skip entries that do not decode: an entry may be just the path of another file.
		if entry.Decode(&network) != nil || network.Mode != "connected" {
			continue
		}
		u, err := url.Parse(network.URL)
		if err != nil || u.Scheme != "http" || u.Hostname() == "" {
			continue
		}
		switch address, err := loopback(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))); {
		case err != nil:
		case network.Name == "local":
			return []string{address.String()}, nil
		case !slices.Contains(addresses, address.String()):
			addresses = append(addresses, address.String())
		}
	}
	return addresses, nil
}
