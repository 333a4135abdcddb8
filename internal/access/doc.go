// Package access decides who may talk to a replica: TLS 1.3, a certificate authority, and tokens with roles.
//
//	the authority's folder (Authority)          a replica (Keys)
//	  ca.key  ca.crt  tokens  NAME.token
//	  n1/ ca.crt tls.crt tls.key tokens  ─copy─►  reads them again while it runs ──► Conn
//
// A replica proves its ID by the common name of its certificate, so it may move to another address. A client checks a replica's
// host name as any HTTPS client does, and proves its role by a token. A replica knows only the SHA-256 of each token.
//
// Invariants:
//   - Conn.Replica names a replica only if the authority has signed its certificate. An accepted Conn may be without TLS, or have a
//     certificate that is refused. Its user must ask, and can then refuse in words that the other side understands.
//   - Files that cannot be used never replace those in use.
//   - A connection ends when its token is revoked or its authority is no longer trusted. It outlives its certificate.
//
// The package starts no goroutine. One goroutine runs Keys.Watch; any goroutine may call the other methods of Keys.
package access
