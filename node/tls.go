package node

import (
	"fmt"
	"net"

	"github.com/lockstep-raft/lockstep/internal/access"
)

// loadKeys reads the node's certificates and tokens, before a folder is made or a port is opened.
func (n *Node) loadKeys() (err error) {
	if n.cfg.CertsDir != "" {
		n.keys, err = access.Load(access.Files{ID: n.cfg.ID, Dir: n.cfg.CertsDir, Tokens: n.cfg.TokensFile})
	}
	return err
}

// warnOfOpenPort logs and records a warning if the Raft port has no TLS and is reachable from other machines.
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
