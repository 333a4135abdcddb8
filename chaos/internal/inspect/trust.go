package inspect

import (
	"crypto/x509"
	"errors"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// trust checks that a Go client which does not trust the cluster's authority accepts no answer, and reports the reason
// instead of retrying until its timeout.
func (p *probe) trust() error {
	c := p.cfg.Client
	c.TLS = c.TLS.Clone()
	c.TLS.RootCAs = x509.NewCertPool()
	client, err := node.NewClient(c)
	if err != nil {
		return err
	}
	defer client.Close()
	switch _, err = client.Limits(p.ctx); {
	case err == nil || statusOf(err) != 0:
		return wrong("a client that trusts no authority gets an answer")
	case p.ctx.Err() != nil:
		return p.ctx.Err()
	case errors.As(err, new(*access.Refusal)):
		return nil
	}
	return err
}
