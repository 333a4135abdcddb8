// Package node is one replica of a cluster. It puts hashicorp/raft, a log, checkpoints, connections and a client port around the state
// machine of package fsm. It knows nothing of faults; chaos puts them into Config.Wrap and around the process.
//
// # One message
//
//	client ── POST /v1/canisters/{name}/update/{method} ──► server (server.go, gate.go, handlers.go)
//	                                                           │ not the leader: passed on once (forward.go)
//	                                                           │ the canister may refuse it (admission.go)
//	                                                           ▼
//	   queue ──► batcher: a round when fewer than RoundsInFlight are on their way (batcher.go, internal/gather)
//	                                                           │ raft.Apply
//	             ┌─────────────────────────────────────────────┤
//	             ▼                                             ▼
//	   raftguard ► Config.Wrap ► raft.db                  raftguard ► link.Layer ► the other replicas
//	             │                                                     (folder link)
//	             │ committed
//	             ▼
//	   countedMachine ► fsm.Machine (machine.go) ──► result, root ──► the message's own sender
//	             │ every CheckpointEvery rounds
//	             ▼
//	   checkpointer ► raft.Snapshot ► snapshot.Store (checkpoints.go)
//
// # Files
//
//	a message's way    handlers has the steps: request reads it; forward passes it on to the leader; admission and principal find and ask its
//	                   canister; batcher makes the round; outcome answers
//	other requests     changes installs, stops and limits canisters, and modules has their code compiled first; queries
//	client port        server, states, states_read, backup, limits, webpage, help; protocol has its JSON; browser refuses web pages, deadline
//	                   bounds a request's time, unused closes connections without a request at shutdown
//	TLS and tokens     keys loads them, gate checks each request, https is the client's side; package internal/access
//	for operators      status, dashboard, logbook, tracking; metrics, gauges, diskspace; trace and trace_route follow a message
//	many messages      stream takes them from one connection (duplex, streamwire); stream_forward passes it on; stream_client sends them
//	clients            calls, in the process; client, route and states_client over HTTP
//	rounds             clocks, reader, machine
//	one life of it     node, replica, parts, ground, config, reserve, raftlog; package raftguard stands around raft
//	data folder        datadir, lock, versions, import, setaside, leftover, evidence, groundwatch, members, advice; folder logfile
//	which cluster      belonging, founding, charter
//	members            peers knows them, standing keeps that up to date, steward changes them, memberchange has the calls; folder internal/roster decides
//	checkpoints        checkpoints; between replicas: statesync, syncwire, transfers
//	connections        folder link
//	released names     moved
//
// # One checkpoint
//
//	leader: raft.InstallSnapshot ► stateSync.send ── offer ──────────────────────────► stateSync.receive :follower
//	                                    ▲ ◄───────── have: pages here already ───────── snapshot.Transfer
//	        snapshot.Reader.WriteDelta ─┴── chunks: indexes and pages that are missing ► Transfer.Receive: verified, kept on disk
//	                                      ◄───────── alive, alive ───────────────────── assembled, every byte verified
//	        raft goes on ◄─────────────── answer ◄── raft installs ◄── Guards.Install ◄ Transfer.Ticket
//
// Received pages survive a broken connection, a restart of either side and a change of leader (statesync.go, syncwire.go). Transfers
// are in the status and the log (transfers.go). If the Network is not a SyncNetwork, Raft sends checkpoints whole.
//
// A linearizable query waits until the state machine has applied all entries committed before the query arrived. A majority confirms
// the leader by answering requests sent after that arrival (reader.go). A stale query is answered at once, on any replica.
//
// # What can end a replica
//
// replica (replica.go) is everything between one opening of its Ground and the next; Node (node.go) has one at a time. A Ground
// supplies the parts below the guards (parts.go). Start uses a data folder and TCP (ground.go); StartOn accepts any other Ground.
//
//	the machine finds another root than the leader's     state diverged: evidence/round-N/report.json, never started again
//	the disk fails, or the machine does                  state failed: fix the cause and start the node again
//	its files are deleted or replaced (groundwatch.go)   state failed: start again, with an empty folder it is sent the state
//	a leader's checkpoint contradicts our log            the uncommitted end of the log is cut and the replica opened again
//	raft refuses its rounds because it hands leadership on, for three election time-outs                  opened again
//	Stop
//
// raftguard.Fence first cuts every connection and keeps raft from the state machine. Only then does anything else happen.
// In the states diverged and failed, the client port still answers /v1/status, /v1/roots and /v1/states until Stop.
//
// A replica that is no member any more has the state removed. It refuses calls until it is added again (standing.go).
//
// A log that no readable checkpoint reaches is set aside at the start, with the checkpoints, as evidence (setaside.go). The replica
// then begins as with a new folder. It founds no cluster and votes for nobody until a leader has sent it the state. A single replica
// has no such leader, so it refuses to start instead.
//
// # Reading a whole state
//
// Two live replicas are compared over their client ports (states.go, states_read.go). POST /v1/states?round=N holds the state after
// round N, or the newest state without N. The answer lists the state's parts with their hashes. The request waits up to 5 s for a
// future round. A round that is no longer kept gets 409 and the rounds that are. Those are the newest 17, or fewer if they hold over 16
// MiB of replaced pages.
//
// POST /v1/states/ID/read reads canisters, sessions, pages (64 of each at most) and nodes of page tries (pagetrie.MaxRefs). A client
// finds a difference by descending the hashes. DELETE /v1/states/ID releases the state. It also expires after 15 s without use, or 2
// minutes in all. At most 4 states are held, since their pages stay in memory.
//
// # Outcomes
//
// A call that has a result has happened. A call that failed is refused (it certainly did not happen) or unknown (it may have happened):
// see classify in outcome.go. Only a session makes it safe to send an unknown message again. A session's sequence number names one
// message. Any message that repeats the newest number gets the first message's result and does not run. An older number is stale.
//
// # Frozen nodes
//
// A frozen process takes connections and answers nothing. A caller therefore probes a node after waiting half a second for its answer
// (forward.go). A client with several addresses tries the next if the probe gets no answer within a second. Such a client sends a
// message outside a session only to a node that has just answered, so that no message runs twice. A follower ends a forwarded request
// when another node leads and the old leader is silent. A message's outcome is then unknown, and a query is refused.
//
// # Requests
//
// The header Lockstep-Timeout sets a request's time limit, an hour at most; the default is Config.RequestTimeout. Each node on the way
// passes on the remaining time. A body counts against Config.QueueBytes by the bytes received, not the length announced. A body that
// stalls for 10 s is refused.
//
// A web page that the user has open can send requests to this port. So a request from another origin gets 403 if it may change
// something (browser.go). Any request with an unknown Host gets 403 too. Known hosts are IP addresses, localhost, hosts of
// Config.Peers, names in the certificate and Config.AllowHosts. A name below localhost is accepted as a canister's web site
// (webpage.go).
//
// # Invariants
//
//   - Each sender gets its own message's result, or an error with an outcome; none waits after Stop has returned.
//   - The promises of package raftguard hold for the log, checkpoints and votes.
//   - A damaged log entry never reaches raft, another replica or the state machine: the log is set aside.
//   - A replica stops acknowledging within groundEvery after its folder or its log was deleted (groundWatcher).
//   - No byte of Raft is exchanged with a node of another cluster, and no byte damaged in transit is read.
//   - A replica that holds a client's message knows its cluster's identity for ever. It ignores leaders and candidates without that
//     identity (belonging).
//   - Nothing of a checkpoint reaches raft, the list of checkpoints or the state machine before all of it is there and verified. A
//     peer's lengths are bounded before they are used, and so are its connections (package link). Its stream costs at most three times
//     Config.CheckpointBytes on disk.
//   - A folder with evidence of a divergence is not served from and takes no part in elections.
//
// # Goroutines
//
//	Node.supervise             one a node; ends with the replica for good, or by Stop
//	server.start               one a node, and net/http's per connection; ended by Stop
//	batcher.run and one for each round in flight    batcher.close
//	batcher.begin              one a new leader, until its charter is applied or not needed; batcher.close
//	access.Keys.Watch          one a node with TLS; server.close
//	stream.serve, its workers  one a stream, and one a message under way; end with the request
//	server.passMessages        one a stream that a follower passes on; ends with the request
//	clientStream.run           one a stream of a Client; ends after quietTime without an answer, or Client.Close
//	reader.run                 reader.close
//	checkpointer.run           checkpointer.close
//	founder.run                one a new folder, until it is of a cluster; replica.close
//	steward.run                steward.close; its questions to other replicas end with the network, and standings.close waits
//	groundWatcher.run          groundWatcher.close
//	replica.compile            one a module that is compiled for a coming round; ends with the compiler, for which closing the
//	                           engine waits; server.compileEverywhere waits for the goroutines that ask other nodes
//	those of package raftguard Guards.Shutdown, Guards.Close
//	stateSync.receive          one a checkpoint on its way here, on the goroutine that raft's transport has for its connection;
//	                           beside it keepAlive's, and on the sending side one that waits for the answer: all end with the connection,
//	                           stateSync.close waits
//	raft's own                 replica.close: raft.Shutdown after the rounds in flight have ended, since raft answers
//	                           none of them later; its connections' end with link.Layer's Close
//	waitGroup                  ends with what it waits for; outlives Stop only when the disk hangs for closeTimeout
//
// server.cluster (dashboard.go), server.traceOnOthers and founder.ask start a goroutine for each replica that they ask, and wait for all.
// checkpointer.close closes the store on a goroutine, and waits for it with waitGroup.
//
// # Sources
//
// Ongaro, "Consensus: Bridging Theory and Practice" §3 (Raft), §5.1 (compaction), §6.4 (read index).
// docs/raft-defects.md lists the defects of hashicorp/raft.
package node
