package node

import (
	"fmt"
	"net"
	"strings"

	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// loadKeys reads the node's certificates and tokens, before a folder is made or a port is opened.
func (n *Node) loadKeys() (err error) {
	if n.cfg.CertsDir != "" {
		n.keys, err = access.Load(access.Files{ID: n.cfg.ID, Dir: n.cfg.CertsDir, Tokens: n.cfg.TokensFile})
	}
	return err
}

// validateExposure adds to errs the unprotected ports that other machines could reach.
func (c *Config) validateExposure(errs *problems) {
	if c.Expose || c.Sockets != nil {
		return
	}

	const problem = "%s %s is not on loopback, and anyone who can reach it can read and change the state: " +
		"use 127.0.0.1, protect it with %s (see cluster certs), or leave it open with --expose (Config.Expose)"
	if c.CertsDir == "" && isBeyondLoopback(c.RaftAddr) {
		errs.add(problem, "--raft", c.RaftAddr, "TLS by --certs")
	}

	isProtected := c.CertsDir != "" && c.TokensFile != ""
	hasHost := !strings.HasPrefix(c.HTTPAddr, ":") // without one, the client port is on loopback
	if !isProtected && hasHost && isBeyondLoopback(c.HTTPAddr) {
		errs.add(problem, "--http", c.HTTPAddr, "both --certs and --tokens")
	}
}

// isBeyondLoopback reports whether other machines may reach a listener on address. It resolves a name as net.Listen
// does. A name that does not resolve now may do so then, and so counts.
func isBeyondLoopback(address string) bool {
	if wire.ValidateAddress(address, 0) != nil {
		return false // nothing can listen there
	}
	resolved, err := net.ResolveTCPAddr("tcp", address)
	return err != nil || !resolved.IP.IsLoopback()
}

// warnOfOpenPort logs and records a warning if Config.Expose has left the Raft port open to other machines.
func (n *Node) warnOfOpenPort(port net.Addr) {
	if n.keys == nil && !port.(*net.TCPAddr).IP.IsLoopback() {
		n.openPort = fmt.Sprintf("the Raft port %s has no TLS, "+
			"so anyone who can reach it can read and change the state: see cluster certs --help", n.cfg.RaftAddr)
		n.logger.Warn(n.openPort)
	}
}

func describeAccess(s *StatusReport, n *Node) {
	if keys := n.keys; keys != nil {
		s.CertificateExpires, s.AccessWarnings = keys.Expires(), keys.Warnings()
	} else if n.openPort != "" {
		s.AccessWarnings = []string{n.openPort}
	}
}
