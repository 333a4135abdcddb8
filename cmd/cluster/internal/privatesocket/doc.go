// Package privatesocket has Unix sockets that connect only the processes of one user. Their paths may be of any length.
package privatesocket
