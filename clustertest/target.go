package clustertest

import (
	"cmp"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/inprocess"
)

// target is what a request over HTTP asks for.
type target struct {
	// At most one of replica and process is set.
	replica int
	process *process
	// line is the request's method and URL, for a reader.
	line string
	// call is the name by which outages know the request. It is "" for a probe, which begins no outage.
	call string

	// method is set for a call of a program. session is 0 unless that is an update in a session.
	method   *method
	session  fsm.SessionID
	sequence uint64

	hasBody, isRead, isPoll, isProbe, opensSession bool
}

// resourcePath matches a path up to its first name. The rest often has IDs.
var resourcePath = regexp.MustCompile(`^(/api|/v\d+)*/[^/]*`)

func targetOf(e *execution, r *http.Request) target {
	verb, path := cmp.Or(r.Method, http.MethodGet), cmp.Or(r.URL.Path, "/")
	t := target{call: verb + " " + resourcePath.FindString(path), isRead: verb == http.MethodGet,
		hasBody: r.Body != nil && r.Body != http.NoBody}

	host := strings.ToLower(r.URL.Hostname())
	if name, ok := inprocess.NameOf(host); ok {
		host = name
		t.replica = replicaOf(name)
		e.service.update(func() { t.process = e.service.processes[name] })
	}
	t.line = verb + " " + host + r.URL.RequestURI()
	if t.replica == 0 {
		return t
	}

	switch call, isCall := inprocess.ParseCall(path); {
	case path == inprocess.ProbePath, path == callline.Path: // the lines of a stream come as requests
		t.isProbe, t.call = true, ""
	case inprocess.OpensSession(path):
		t.opensSession, t.line = true, "opens a session"
		t.call = verb + " /sessions"
	case isCall && e.programs.named(call.Program) != nil:
		installed := e.installedVersion(e.programs.named(call.Program))
		t.method, _ = installed.find(call.Method) // the replica reports an error
		t.isRead = call.Kind != "update"
		t.isPoll = call.Kind == "watch"
	}
	if t.method == nil {
		return t
	}

	t.call = t.method.sourceTitle()
	if !t.isRead { // the replica refuses an invalid number
		session, _ := strconv.ParseUint(r.Header.Get("Lockstep-Session"), 10, 64)
		t.session = fsm.SessionID(session)
		t.sequence, _ = strconv.ParseUint(r.Header.Get("Lockstep-Sequence"), 10, 64)
	}
	return t
}
