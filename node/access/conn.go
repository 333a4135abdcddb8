package access

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// replicaName is the TLS server name (SNI) that a replica sends when it dials another. The server requests a client
	// certificate only for this name, because the request would make a browser open a dialog.
	replicaName = "replica.lockstep.invalid"
	// handshakeRecord is the first byte that a TLS client sends: the record type of a handshake.
	handshakeRecord = 22
)

// Conn is a connection accepted or dialled by a replica that has TLS enabled. An accepted Conn performs the TLS
// handshake in its first Read, within that Read's deadline.
type Conn struct {
	net.Conn // the raw connection, below TLS
	keys     *Keys

	once   sync.Once
	stream net.Conn // what Read and Write use: the TLS connection, if the peer speaks TLS
	err    error
	// replica is the peer's authenticated ID; refused is the reason why its certificate was rejected.
	replica string
	refused error

	// The fields below are atomic because Close and Keys.Watch read them from other goroutines.
	secured   atomic.Pointer[tls.Conn]
	authority atomic.Pointer[x509.Certificate]
	token     atomic.Pointer[Token]
}

// Accept wraps a connection that a listener has accepted. It does not block: any TLS handshake happens in the first
// Read.
func (k *Keys) Accept(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, keys: k}
	k.conns.Store(c, nil)
	return c
}

// Dial performs the TLS handshake on an outgoing connection, and verifies that the peer's certificate has the given
// replica ID. It closes the connection on failure.
func (k *Keys) Dial(ctx context.Context, conn net.Conn, replica string) (*Conn, error) {
	c, id := k.Accept(conn), k.identity.Load()
	secured := tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS13, ServerName: replicaName,
		Certificates:       []tls.Certificate{id.own},
		InsecureSkipVerify: true, // VerifyConnection checks the chain, and the ID in place of a host name
		VerifyConnection: func(s tls.ConnectionState) error {
			c.identify(id, s.PeerCertificates, x509.ExtKeyUsageServerAuth)
			if c.refused == nil && c.replica != replica {
				return &Refusal{reason: fmt.Sprintf("the replica at %s has the certificate of %q, not of %q: "+
					"check the addresses of the peers",
					conn.RemoteAddr(), c.replica, replica)}
			}
			return c.refused
		}})
	if err := secured.HandshakeContext(ctx); err != nil {
		c.Abort()
		if speaksNoTLS(err) {
			err = OneSided(k.files.ID, replica)
		}
		return nil, err
	}
	c.once.Do(func() { c.stream = secured })
	c.secured.Store(secured)
	return c, nil
}

// OneSided returns the error for a connection between a replica with TLS and a replica without.
func OneSided(with, without string) error {
	return &Refusal{reason: fmt.Sprintf("%s uses TLS and %s does not: start all replicas with --certs", with, without)}
}

func (c *Conn) identify(id *identity, shown []*x509.Certificate, use x509.ExtKeyUsage) {
	var chain []*x509.Certificate
	if chain, c.refused = id.verify(shown, use); c.refused == nil {
		c.replica = chain[0].Subject.CommonName
		c.authority.Store(chain[len(chain)-1])
	}
}

// begin performs the server handshake if the peer's first byte starts a TLS record.
func (c *Conn) begin() {
	first := make([]byte, 1)
	if _, c.err = io.ReadFull(c.Conn, first); c.err != nil {
		return
	}
	c.stream = &rewound{c.Conn, first}
	if first[0] != handshakeRecord {
		return
	}
	id := c.keys.identity.Load()
	secured := tls.Server(c.stream, &tls.Config{GetConfigForClient: id.serverConfig})
	if c.err = secured.Handshake(); c.err != nil {
		return
	}
	if shown := secured.ConnectionState().PeerCertificates; len(shown) > 0 {
		c.identify(id, shown, x509.ExtKeyUsageClientAuth)
	}
	c.stream = secured
	c.secured.Store(secured)
}

func (id *identity) serverConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{id.own},
		SessionTicketsDisabled: true}
	if hello.ServerName == replicaName {
		// tls checks that the caller has the key, identify checks the chain.
		config.ClientAuth = tls.RequireAnyClientCert
	}
	return config, nil
}

// rewound is a net.Conn that returns the bytes already peeked at before it reads more.
type rewound struct {
	net.Conn
	first []byte
}

func (r *rewound) Read(p []byte) (int, error) {
	if len(r.first) == 0 {
		return r.Conn.Read(p)
	}
	n := copy(p, r.first)
	r.first = r.first[n:]
	return n, nil
}

func (c *Conn) Read(p []byte) (int, error) {
	if c.once.Do(c.begin); c.err != nil {
		return 0, c.err
	}
	return c.stream.Read(p)
}

func (c *Conn) Write(p []byte) (int, error) {
	if c.once.Do(c.begin); c.err != nil {
		return 0, c.err
	}
	return c.stream.Write(p)
}

// Close closes the connection gracefully. That may take 5 s if the peer does not read.
func (c *Conn) Close() error {
	c.keys.conns.Delete(c)
	if secured := c.secured.Load(); secured != nil {
		return secured.Close()
	}
	return c.Conn.Close()
}

// Abort ends the connection at once.
func (c *Conn) Abort() {
	c.keys.conns.Delete(c)
	_ = c.Conn.Close() // a broken connection is as good as closed
}

// Secure reports whether the connection uses TLS. It is known after the first Read.
func (c *Conn) Secure() bool { return c.secured.Load() != nil }

// Replica returns the authenticated ID of the peer, or the reason why its certificate was rejected. Call it after the
// first Read. If the peer presented no certificate, it returns "" and nil.
func (c *Conn) Replica() (string, error) { return c.replica, c.refused }

var (
	errNoToken = errors.New("this replica needs a token: use --token-file or LOCKSTEP_TOKEN_FILE, " +
		"or the header Authorization: Bearer TOKEN; " +
		"in a browser the token is the password")
	errUnknownToken = errors.New("this replica does not know the token: it is revoked or of another cluster, " +
		"or the replica's list of tokens is out of date")
)

// Admit checks the access token of a request on this connection, and returns its role. If the replica has no token
// list, every client has the role Write. It looks up the token's hash, so timing reveals nothing about valid tokens.
func (c *Conn) Admit(token string) (Role, error) {
	known := c.keys.tokens.Load()
	switch {
	case known == nil:
		return Write, nil
	case token == "":
		return "", errNoToken
	}
	var room [64]byte // keeps a token's bytes off the heap
	found := (*known)[sha256.Sum256(append(room[:0], token...))]
	c.token.Store(found)
	if found == nil {
		return "", errUnknownToken
	}
	return found.Role, nil
}

// withdrawn reports whether the connection must be closed: its token was revoked or changed role, or, if it used no
// token, its peer's authority is no longer trusted.
func (c *Conn) withdrawn() bool {
	if used := c.token.Load(); used != nil {
		now := (*c.keys.tokens.Load())[used.digest]
		return now == nil || now.Role != used.Role
	}
	used := c.authority.Load()
	return used != nil && !slices.ContainsFunc(c.keys.identity.Load().trusted, func(now *x509.Certificate) bool {
		return bytes.Equal(now.RawSubjectPublicKeyInfo, used.RawSubjectPublicKeyInfo)
	})
}
