// Package logtap logs the entries that a raft.FSM applies. It is compiled into the user's tests or server, so it must
// not change what they do: it never ends the process, and keeps no machine alive.
package logtap
