package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/access"
)

const helpText = `lockstep node {node} of cluster {cluster}: {state}, {role}

Any node takes every request; it passes updates and linearizable queries on to the leader.

  install a canister     curl --data-binary @FILE.wasm http://{host}/v1/canisters/NAME
                         (Wasm or WAT; the argument of canister_init is ?arg=TEXT or the header Lockstep-Arg)
  upgrade, reinstall     curl --data-binary @FILE.wasm 'http://{host}/v1/canisters/NAME?mode=upgrade' (or mode=reinstall)
  stop, start, delete    curl -X POST http://{host}/v1/canisters/NAME/stop (or .../start); curl -X DELETE http://{host}/v1/canisters/NAME
                         (an upgrade also takes &skip_pre_upgrade=true and &wasm_memory=keep or replace)
  limits                 curl http://{host}/v1/limits; curl -d 'Sessions=100 Calls=50' http://{host}/v1/limits;
                         of a canister: curl -d 'MemoryBytes=1048576 Fuel=5000000' http://{host}/v1/canisters/NAME/limits
  update                 curl -d ARGUMENT http://{host}/v1/canisters/NAME/update/METHOD
  query                  curl -d ARGUMENT http://{host}/v1/canisters/NAME/query/METHOD
                         (or ?arg=TEXT; ?consistency=stale answers from this node's own state)
  its interface          curl http://{host}/v1/canisters/NAME/interface (Candid, where the module carries it)
  open a session         curl -X POST http://{host}/v1/sessions
  update exactly once    curl -H 'Lockstep-Session: N' -H 'Lockstep-Sequence: 1' -d ARGUMENT http://{host}/v1/canisters/NAME/update/METHOD
                         (a sequence number names one message: sent again under it, even with another content, it gets the first one's
                         result and does not run; the next update has the next number)
  many on one connection curl -X POST -T FILE http://{host}/v1/messages (a line each: {"canister":"kv","method":"put","text":"a=1"};
                         "query":true makes it a query; the outcomes come as lines, each with its line's number as "id")
  status of this node    curl http://{host}/v1/status (of all: /v1/cluster; a browser shows it at http://{host}/)
  members                curl http://{host}/v1/members; curl -d '{"action":"remove","id":"n3"}' http://{host}/v1/members
  roots of its rounds    curl 'http://{host}/v1/roots?from=1&max=100'
  audit its memory       curl -X POST http://{host}/v1/audit (compares all live memory of this node with its state)
  read a whole state     curl -X POST 'http://{host}/v1/states?round=N' (no round: the newest) holds it for a while and lists its parts;
                         curl -d '{"canisters":[1]}' http://{host}/v1/states/ID/read; curl -X DELETE http://{host}/v1/states/ID
                         (what cluster diff uses; also on a replica that has diverged)
  newest lines of its log and what canisters print
                         curl 'http://{host}/v1/logs?from=1&wait=5s'
  follow a message       curl -X POST http://{host}/v1/traces/SESSION.SEQUENCE before it is sent: all replicas log its steps
  back up the cluster    curl -fo FILE http://{host}/v1/backup (cluster restore FILE --data DIR begins with it)
  metrics                curl http://{host}/metrics

Canister aaaaa-aa is the management canister (create_canister, install_code, update_settings, canister_status, raw_rand, ...).

The header Lockstep-Caller names the principal that canisters see as the caller, in its text form (2vxsx-fae, the anonymous one, is the
default). It is believed, whatever the token.

With TLS and tokens, curl needs --cacert ca.crt -H 'Authorization: Bearer TOKEN'.

The header Lockstep-Timeout, such as 280s, says how long the client waits for the outcome: at most 1h. Without it a request has {time}.

Whatever the state machine made of a call is a 200, and "status" says what that was: not only replied and no-reply, but also
rejected, trapped, out-of-fuel, a refusal such as a canister that is not there, or an expired session. Any other code means
that there is no result, and "outcome" says what is known: "refused" certainly did not happen, "unknown" may have happened.
`

// help handles GET /help, and GET / for clients other than browsers.
func (s *Server) help(w http.ResponseWriter, r *http.Request) {
	status := s.backend.Status()
	text := strings.NewReplacer("{node}", status.Node, "{cluster}", status.Cluster, "{state}", status.State.String(), "{role}", status.Role,
		"{host}", s.Addr(), "{time}", s.cfg.RequestTimeout.String()).Replace(helpText)
	if s.cfg.Keys != nil {
		text = strings.NewReplacer("http://", "https://", "NAME.localhost", "NAME"+access.SiteSuffix).Replace(text)
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprint(w, text)
}
