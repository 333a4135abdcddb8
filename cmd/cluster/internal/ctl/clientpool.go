package ctl

import (
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/node"
)

// ClientPool has one client for each replica, for a command that outlives the cluster's members and its own
// credentials. It is safe for concurrent use.
type ClientPool struct {
	c       *cobra.Command
	options *ClientOptions
	config  node.ClientConfig

	mu      sync.Mutex
	clients map[string]*node.Client
	// reread is when the credentials were last read.
	reread time.Time
}

// NewClientPool checks the addresses and reads the credentials. The caller must close the pool.
func NewClientPool(c *cobra.Command, o *ClientOptions) (*ClientPool, error) {
	addresses, err := o.Addresses(c)
	if err != nil {
		return nil, err
	}
	p := &ClientPool{c: c, options: o, clients: map[string]*node.Client{}}
	if p.config, err = o.clientConfig(c, addresses); err != nil {
		return nil, err
	}
	p.config.OnRetry = nil

	for _, address := range addresses {
		if _, err := p.Client(address); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Addresses returns the addresses that the flags select now. A restarted local cluster may have new ones.
func (p *ClientPool) Addresses() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if addresses, err := p.options.Addresses(p.c); err == nil {
		p.config.Addresses = addresses
	}
	return p.config.Addresses
}

// Timeout returns the value of --timeout.
func (p *ClientPool) Timeout() time.Duration { return p.options.timeout }

// Client returns the client that knows only the given address.
func (p *ClientPool) Client(address string) (*node.Client, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refreshCredentials()
	if client := p.clients[address]; client != nil {
		return client, nil
	}

	config := p.config
	config.Addresses = []string{address}
	client, err := newClient(p.c, config)
	if err == nil {
		p.clients[address] = client
	}
	return client, err
}

// refreshCredentials replaces the clients if the token or the authority has changed. Their running requests go on.
func (p *ClientPool) refreshCredentials() {
	if time.Since(p.reread) < time.Second {
		return
	}
	p.reread = time.Now()
	if p.options.reread(&p.config) {
		p.Close()
		clear(p.clients)
	}
}

// Close closes all clients.
func (p *ClientPool) Close() {
	for _, client := range p.clients {
		client.Close()
	}
}
