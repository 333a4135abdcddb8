// Package access authenticates the peers and clients of a replica, with TLS 1.3, a certificate authority, and tokens
// with roles.
//
//	the authority's directory (Authority)       a replica (Keys)
//	  ca.key  ca.crt  tokens  NAME.token
//	  n1/ ca.crt tls.crt tls.key tokens  ─copy─►  reloads them while it runs ──► Conn
//
// A replica's ID is the common name of its certificate, so it may move to another address. A client verifies a
// replica's host name as any HTTPS client does, and presents a token for its role. A replica stores only the SHA-256 of
// each token.
//
// # Invariants
//
//   - Conn.Replica names a replica only if the authority has signed its certificate. An accepted Conn may have no TLS
//     or an invalid certificate. The caller must check this, and can then reply with an error that the peer
//     understands.
//   - Invalid files never replace the loaded ones.
//   - A connection is closed when its token is revoked or its authority is no longer trusted, but not when its
//     certificate expires.
//
// The package starts no goroutines. The caller runs Keys.Watch in one goroutine; the other methods of Keys are safe for
// concurrent use.
package access
