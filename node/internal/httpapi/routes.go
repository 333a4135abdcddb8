package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// route is one method and path of the API.
type route struct {
	pattern string // as in http.ServeMux
	handler http.HandlerFunc
	role    access.Role // the least role that a token needs; raw memory or log entries need access.Backup
	// help holds lines for GET /help: "TITLE\tTEXT", or only text, which continues the line before. In them, ~ stands
	// for this node's URL. It is empty if a neighbouring route's help covers this one.
	help string
}

// routeTable returns the API's routes, in the order of their help.
func (s *Server) routeTable() []route {
	const read, backup, write = access.Read, access.Backup, access.Write
	metrics := promhttp.HandlerFor(s.cfg.Metrics.Registry, promhttp.HandlerOpts{})
	return []route{
		{"POST /v2/json/{canister}/update/{method}", s.updateJSON, write,
			"call a Go program\t" + `curl -d '["text", 5]' ~/v2/json/NAME/update/METHOD`},
		{"POST /v2/json/{canister}/query/{method}", s.queryJSON, read,
			"(or .../query/METHOD; JSON as in encoding/json, and 200 only if the method succeeded)"},
		{"GET /v2/json/{canister}/query/{method}", s.queryJSON, read, ""},
		{"POST /v2/json/{canister}/watch/{method}", s.watch, read,
			"(or .../watch/METHOD?seen=TOKEN: waits for another answer than that with the token)"},
		{"GET /v2/json/{canister}/watch/{method}", s.watch, read, ""},
		{"POST /v2/json/sessions", s.openSessionJSON, write,
			"(exactly once: curl -X POST ~/v2/json/sessions, then the headers shown below)"},
		{"POST " + callline.Path, s.streamCalls, write, ""},
		{"GET /v2/json", s.listPrograms, read, "their methods\tcurl ~/v2/json"},
		{"GET /v2/openapi.json", s.describePrograms, read, "(~/v2/openapi.json describes them in OpenAPI 3.1)"},
		{"POST /v1/canisters/{canister}", s.install, write,
			"install a canister\tcurl --data-binary @FILE.wasm ~/v1/canisters/NAME\n" +
				"(Wasm or WAT; the argument of canister_init is ?arg=TEXT or the header Lockstep-Arg)\n" +
				"upgrade, reinstall\tcurl --data-binary @FILE.wasm '~/v1/canisters/NAME?mode=upgrade' " +
				"(or mode=reinstall)\n(an unsafe upgrade is refused, and names the &accept=NAME that allows it)"},
		{"POST /v1/canisters/{canister}/stop", s.stopCanister, write, "stop, start, delete\t" +
			"curl -X POST ~/v1/canisters/NAME/stop (or .../start); curl -X DELETE ~/v1/canisters/NAME\n" +
			"(an upgrade also takes &skip_pre_upgrade=true and &wasm_memory=keep or replace)"},
		{"POST /v1/canisters/{canister}/start", s.startCanister, write, ""},
		{"DELETE /v1/canisters/{canister}", s.deleteCanister, write, ""},
		{"POST /v1/modules", s.compile, write, ""},
		{"GET /v1/limits", s.limits, read, "limits\tcurl ~/v1/limits; curl -d 'Sessions=100 Calls=50' ~/v1/limits;"},
		{"POST /v1/limits", s.setLimits, write, ""},
		{"POST /v1/canisters/{canister}/limits", s.setLimits, write,
			"of a canister: curl -d 'MemoryBytes=1048576 Fuel=5000000' ~/v1/canisters/NAME/limits"},
		{"POST /v1/canisters/{canister}/update/{method}", s.update, write,
			"update\tcurl -d ARGUMENT ~/v1/canisters/NAME/update/METHOD"},
		{"POST /v1/canisters/" + fsm.ManagementCanister + "/update/{method}", s.manage, write, ""},
		{"POST /v1/canisters/{canister}/query/{method}", s.query, read,
			"query\tcurl -d ARGUMENT ~/v1/canisters/NAME/query/METHOD"},
		{"GET /v1/canisters/{canister}/query/{method}", s.query, read,
			"(or ?arg=TEXT; ?consistency=stale answers from this node's own state)"},
		{"GET /v1/canisters/{canister}/interface", s.canisterInterface, read,
			"its interface\tcurl ~/v1/canisters/NAME/interface (Candid, where the module carries it)"},
		{"POST /v1/sessions", s.openSession, write, "open a session\tcurl -X POST ~/v1/sessions\n" +
			"update exactly once\tcurl -H 'Lockstep-Session: N' -H 'Lockstep-Sequence: 1' -d ARGUMENT " +
			"~/v1/canisters/NAME/update/METHOD\n" +
			"(a sequence number names one message: sent again under it, even with another content, " +
			"it gets the first one's\nresult and does not run; the next update has the next number)"},
		{"POST " + wire.StreamPath, s.messages, write, "many on one connection\tcurl -X POST -T FILE ~/v1/messages " +
			`(a line each: {"canister":"kv","method":"put","text":"a=1"};` + "\n" +
			`"query":true makes it a query; the outcomes come as lines, each with its line's number as "id")`},
		{"GET /v1/status", s.status, read,
			"status of this node\tcurl ~/v1/status (of all: /v1/cluster; a browser shows it at ~/)"},
		{"GET /v1/cluster", s.cluster, read, ""},
		{"GET /{$}", s.home, read, ""},
		{"POST /dashboard/answers", s.liveAnswers, read, ""},
		{"GET /timeline", s.timeline, read, ""},
		{"GET /v1/members", s.members, read,
			"members\tcurl ~/v1/members; " + `curl -d '{"action":"remove","id":"n3"}' ~/v1/members`},
		{"POST /v1/members", s.changeMembers, write, ""},
		{"GET /v1/roots", s.roots, read, "roots of its rounds\tcurl '~/v1/roots?from=1&max=100'"},
		{"POST /v1/audit", s.audit, write,
			"audit its memory\tcurl -X POST ~/v1/audit (compares all live memory of this node with its state)"},
		{"POST /v1/states", s.holdState, backup, "read a whole state\t" +
			"curl -X POST '~/v1/states?round=N' (no round: the newest) holds it for a while and lists its parts;"},
		{"POST /v1/states/{state}/read", s.readState, backup,
			`curl -d '{"canisters":[1]}' ~/v1/states/ID/read; curl -X DELETE ~/v1/states/ID` +
				"\n(what cluster diff uses; also on a replica that has diverged)"},
		{"DELETE /v1/states/{state}", s.dropState, backup, ""},
		{"GET /v1/logs", s.logs, read,
			"newest lines of its log and what canisters print\t\ncurl '~/v1/logs?from=1&wait=5s'"},
		{"POST /v1/traces/{id}", s.trace, write, "follow a message\t" +
			"curl -X POST ~/v1/traces/SESSION.SEQUENCE before it is sent: all replicas log its steps"},
		{"GET /v1/backup", s.backup, backup,
			"back up the cluster\tcurl -fo FILE ~/v1/backup (cluster restore FILE --data DIR begins with it)"},
		{"GET " + wire.LogPath, s.backupLog, backup, "rounds in its log\t" +
			"curl -fo FILE '~/v1/backup/log?after=INDEX' (binary; what cluster backup --stale uses)"},
		{"POST " + wire.HoldPath, s.holdLog, backup, ""},
		{"GET /metrics", metrics.ServeHTTP, read, "metrics\tcurl ~/metrics"},
		{"GET /help", s.help, read, ""},
	}
}

// routes returns the API's handler. Responses to a wrong method or path point to the valid ones.
func (s *Server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for _, r := range s.routeTable() {
		mux.Handle(r.pattern, r.handler)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		allowed := strings.Join(slices.DeleteFunc([]string{"GET", "POST", "DELETE"}, func(method string) bool {
			_, pattern := mux.Handler(&http.Request{Method: method, URL: r.URL})
			return pattern == "/"
		}), ", ")
		code, problem := http.StatusNotFound, "there is nothing at "+r.URL.Path+":"
		if strings.HasPrefix(r.URL.Path, "/v1/json") {
			problem += " call Go programs below /v2/json;"
		}
		if allowed != "" {
			w.Header().Set("Allow", allowed)
			code = http.StatusMethodNotAllowed
			problem = fmt.Sprintf("%s does not take %s: use %s;", r.URL.Path, r.Method, allowed)
		}
		s.fail(w, code, wire.Refused(fmt.Errorf("%s GET / lists what there is", problem)))
	})
	return mux
}
