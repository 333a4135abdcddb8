// Package portreserve holds loopback TCP ports for servers that start later, or restart, in any process.
//
// A reservation has two sockets. A bound TCP socket that never listens keeps the kernel from assigning the port. An
// abstract Unix socket named after the port is the lock that excludes other reservations. The TCP socket cannot be
// that lock, because a bind that tolerates connections in TIME_WAIT also tolerates another reservation. The two
// sockets belong to the network namespace, and are released when the process exits.
package portreserve
