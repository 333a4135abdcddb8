// Package raftconfig tracks the members of a cluster and decides how they may change. It does no I/O and starts no
// goroutines.
//
// A change starts with one Raft log entry that only records an intent on a member. The current leader then carries out
// the steps, one entry each:
//
//	add       no vote, Join ──► has caught up ──► votes
//	remove    Leave ──► transfers leadership ──► gone
//	demote    Rest ──► transfers leadership ──► no vote
//	replace   by another name:  the new one is added ──► the old one is removed
//	          by the same name: Join ──► no vote ──► has restarted and has caught up ──► votes
//
// Begin validates a request, and Next returns the next step. Both rely on the status that the members have just
// reported (MemberStatus). An AddressBook is one replica's view: the newest committed configuration and the members'
// addresses.
//
// A server's address in Raft's configuration also holds its ports and its intent (Member.Address). So the log and every
// checkpoint carry a change, any leader finishes it, and no root depends on it. Replicas are dialled by name, and the
// address is looked up for each connection. So a replica can move, and all initial members write the same
// configuration.
//
// The handshake always carries the names of the initial members, also after the members have changed. A new
// replica learns these names first, on a connection that carries no message of Raft.
//
// # Invariants
//
//   - At most one member has a pending intent.
//   - No voter is removed or demoted while another is joining.
//   - The voters change only if a majority of the new voters responds, has its data, and knows the current
//     configuration. A hashicorp/raft voter rejects candidates that it does not know as voters, so anything less could
//     leave healthy replicas permanently without a leader.
//   - A leader never removes or demotes itself. It transfers leadership first. Otherwise hashicorp/raft would not let
//     it stand for election again, though the others may need its log (Ongaro §4.2.2).
package raftconfig
