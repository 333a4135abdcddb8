package real

import (
	"context"
	"io"
	"net/http"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// certs returns the folder of the run's certificate authority, or "" if the plan has no TLS.
func (r *run) certs() string {
	if !r.plan.Cluster.TLS {
		return ""
	}
	return filepath.Join(r.data, "certs")
}

// credentials creates the run's certificates and tokens, if the plan has TLS, and returns the settings of its clients.
func (r *run) credentials() (node.ClientConfig, error) {
	if dir := r.certs(); dir != "" {
		if err := replicahooks.IssueCerts(dir, len(r.members)); err != nil {
			return node.ClientConfig{}, err
		}
	}
	return replicahooks.Credentials(r.certs(), access.Write)
}

// newRequest returns a request to a replica's client port, with the token if there is one.
func (c *caller) newRequest(ctx context.Context, method string, at target, body io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.urlOf(at.node)+at.path, body)
	if err == nil && c.config.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.config.Token)
	}
	return r, err
}

// urlOf returns the URL of a replica's client port.
func (c *caller) urlOf(node int) string {
	if c.config.TLS != nil {
		return "https://" + c.addresses[node-1]
	}
	return "http://" + c.addresses[node-1]
}

// target is a path on a replica.
type target struct {
	node int
	path string
}
