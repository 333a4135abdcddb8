// Package tcpnet is the TCP transport between replicas. It runs Raft's network transport over a link.Layer, and uses
// the same port for handshakes, membership notes and checkpoint transfers.
//
// No connection is served before Transport.Introduce. Transport.Close ends all connections.
package tcpnet
