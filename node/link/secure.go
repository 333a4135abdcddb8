package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lockstep-raft/lockstep/internal/access"
)

// With Config.Keys, TLS lies below the greeting, and each side's certificate must be that of the node that it says it is.

// securedConn ends without a farewell, which a frozen peer would hold up. Frames tell whether a message is whole.
type securedConn struct{ *access.Conn }

func (c securedConn) Close() error {
	c.Abort()
	return nil
}

// secureAccepted puts TLS on an accepted connection, if the layer has keys.
func (s *Layer) secureAccepted(conn net.Conn) net.Conn {
	if s.cfg.Keys == nil {
		return conn
	}
	return securedConn{s.cfg.Keys.Accept(conn)}
}

// secureDialled puts TLS on a dialled connection, if the layer has keys. A certificate that is refused is a mismatch.
func (s *Layer) secureDialled(conn net.Conn, id string, timeout time.Duration) (net.Conn, error) {
	if s.cfg.Keys == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(s.life, timeout)
	defer cancel()
	secured, err := s.cfg.Keys.Dial(ctx, conn, id)
	if refusal, ok := errors.AsType[*access.Refusal](err); ok {
		if known := s.cfg.Acquaintances(); known != nil {
			return nil, answered(known, id, answer{refusal: refusal.Error()})
		}
	}
	if err != nil {
		return nil, fmt.Errorf("TLS with node %s at %s: %w", id, conn.RemoteAddr(), err)
	}
	return securedConn{secured}, nil
}

// proves says why an accepted connection does not prove who greets on it. Such a greeting is not believed, and leaves no trace.
func proves(conn net.Conn, g *greeting) error {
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
