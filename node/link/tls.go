package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lockstep-raft/lockstep/node/access"
)

// With Config.Keys, the handshake runs over TLS, and each side's certificate must match the node ID that it claims.

// securedConn closes without a TLS close_notify, which a frozen peer could block. Framing detects truncated messages.
type securedConn struct{ *access.Conn }

func (c securedConn) Close() error {
	c.Abort()
	return nil
}

// secureAccepted wraps an accepted connection in TLS, if the layer has keys.
func (s *Layer) secureAccepted(conn net.Conn) net.Conn {
	if s.cfg.Keys == nil {
		return conn
	}
	return securedConn{s.cfg.Keys.Accept(conn)}
}

// secureDialled wraps a dialled connection in TLS, if the layer has keys. A rejected certificate is recorded as a
// mismatch.
func (s *Layer) secureDialled(conn net.Conn, id string, timeout time.Duration) (net.Conn, error) {
	if s.cfg.Keys == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(s.closeCtx, timeout)
	defer cancel()
	secured, err := s.cfg.Keys.Dial(ctx, conn, id)
	if refusal, ok := errors.AsType[*access.Refusal](err); ok {
		if known := s.cfg.Acquaintances(); known != nil {
			return nil, answered(known, id, handshakeResponse{refusal: refusal.Error()})
		}
	}
	if err != nil {
		return nil, fmt.Errorf("TLS with node %s at %s: %w", id, conn.RemoteAddr(), err)
	}
	return securedConn{secured}, nil
}

// verifySender returns an error if the connection's certificate does not authenticate the sender of g. Such a handshake
// is neither trusted nor recorded.
func verifySender(conn net.Conn, g *handshakeRequest) error {
	c, ok := conn.(securedConn)
	if !ok {
		return nil
	}
	if !c.Secure() {
		return access.OneSided(g.to, g.From)
	}
	id, err := c.Replica()
	if err == nil && id != g.From {
		err = fmt.Errorf("node %s has shown no certificate with its name", g.From)
	}
	return err
}
