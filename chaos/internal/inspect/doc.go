// Package inspect sends the requests of an operator, a browser and an agent to the replicas of a real chaos run, and
// judges the answers.
//
//	Inspector.Next ─┬─ reports.go       status, roots, metrics, logs, audit, the rounds in the log
//	                ├─ states.go        held states of two replicas, down to their pages
//	                ├─ members.go       invalid changes of members
//	                ├─ site.go          the web site of a canister that counts visits
//	                ├─ manage.go        upgrades and invalid changes of that canister
//	                ├─ certificates.go  an agent's certified reads and calls (agent.go sends them)
//	                ├─ stream.go        a stream with invalid lines
//	                ├─ trust.go         a client that does not trust the cluster's certificates
//	                └─ requests.go      requests with a fixed answer, most of them invalid
//
// Each answer becomes a history.Inspected event. The check "inspection" reports wrong answers. It also compares any
// root in an answer with the root that the replicas computed.
//
// The requests for certificates and upgrades are left out if the run has the user's modules, data or command.
//
// # Invariants
//
//   - A replica may be down, cut off or slow, so a missing answer is never wrong. Finish reports an inspection that
//     got no answer in the whole run.
//   - Only the site's canister is changed.
//   - Every request goes to a client port of Config.Client.
//
// The package starts no goroutines. An Inspector is not safe for concurrent use.
package inspect
