// Package roster says who the members of a cluster are, and decides how they may change. It does no input or output and has no goroutines.
//
// A change is first one entry of the Raft log that only notes an intent at a member. Whoever leads then takes the steps, one entry each:
//
//	add       no vote, Join ──► has caught up ──► votes
//	remove    Leave ──► hands leadership on ──► gone
//	demote    Rest ──► hands leadership on ──► no vote
//	replace   by another name:  the new one is added ──► the old one is removed
//	          by the same name: Join ──► no vote ──► was started anew and has caught up ──► votes
//
// Begin judges a request, and Next finds the next step. Both go by what the members have just said of themselves (Standing).
// A Book is what one replica remembers: the newest committed roster, and where the members are reached.
//
// # Invariants
//
//   - One member at most has an intent that is not carried out.
//   - No voter is taken out while another one is joining.
//   - The voters change only if a majority of the new voters answers, has its data, and knows the present roster. A voter of hashicorp/raft refuses
//     candidates that it does not know as voters, so anything less could leave sound replicas without a leader for good.
//   - No leader takes itself out. In hashicorp/raft it would not stand again, though the others may need its log (Ongaro §4.2.2).
package roster
