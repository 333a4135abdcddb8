//go:build unix

package node

import "github.com/lockstep-raft/lockstep/internal/host/portreserve"

// Reservation holds a TCP port for a node that starts later, in any process. The kernel does not assign the port to
// other sockets, but a node can listen on it repeatedly. While none does, connections are refused.
type Reservation = portreserve.Reservation

// Reserve reserves a free port of 127.0.0.1. The port is below the ephemeral range, so outgoing connections do not
// take it even after the reservation is closed.
func Reserve() (*Reservation, error) { return portreserve.Any() }
