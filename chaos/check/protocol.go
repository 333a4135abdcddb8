package check

import "github.com/lockstep-raft/lockstep/chaos/history"

const protocolDoc = `Each step of a replica obeys the rules that keep Raft safe, whether or not a broken rule does harm in
this run. A replica that has lost its data neither votes nor campaigns until it holds every entry that it had applied,
and follows no leader that is older than those entries. A joining replica takes part only in a cluster's first election.
A replica takes no requests from another cluster.
A vote goes only to a candidate whose log is up to date. A restart keeps the term and the vote. A leader answers a
linearizable query only after a majority has answered requests sent since the query arrived. A replica whose root is
not the leader's stops, keeps evidence and stays down. Judged by rule-checked events, which only simulated runs record,
and only if the plan allows no data loss.`

func startProtocol(*Suite) checker {
	return &stepAudit{kind: history.RuleChecked, of: "steps compared with the protocol's rules"}
}
