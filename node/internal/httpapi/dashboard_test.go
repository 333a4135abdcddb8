package httpapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The dashboard has a timeline only if the node was given one. Only then may it contact other replicas, and only those
// on loopback.
func TestDashboardTimeline(t *testing.T) {
	peers := []wire.Peer{{ID: "n1", HTTP: "127.0.0.1:1"}, {ID: "n2", HTTP: "127.0.0.1:2"},
		{ID: "n3", HTTP: "192.0.2.1:3"}, {ID: "n4", HTTP: "example.com:4"}}
	given := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "drawn") })
	for _, test := range []struct {
		name     string
		timeline http.Handler
		connect  string
		status   int
	}{
		{name: "without", connect: "connect-src 'self'", status: http.StatusNotFound},
		{name: "with", timeline: given, connect: "connect-src 'self' http://127.0.0.1:2", status: http.StatusOK},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := serve(t, &fakeNode{id: "n1"})
			s.cfg.Peers, s.cfg.Timeline = peers, test.timeline
			get := func(path string) *httptest.ResponseRecorder {
				r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
				r.Header.Set("Accept", "text/html")
				s.routes().ServeHTTP(w, r)
				return w
			}
			home := get("/")
			if policy := home.Header().Get("Content-Security-Policy"); !strings.HasSuffix(policy, test.connect) {
				t.Errorf("the policy is %q, want it to end with %q", policy, test.connect)
			}
			if framed := strings.Contains(home.Body.String(), "<iframe"); framed != (test.timeline != nil) {
				t.Errorf("the page has a frame: %v", framed)
			}
			if got := get("/timeline"); got.Code != test.status {
				t.Errorf("GET /timeline: %d %s, want %d", got.Code, got.Body, test.status)
			}
		})
	}
}

// The dashboard's word is "program". IDs and JSON fields keep theirs.
func TestDashboardSaysProgram(t *testing.T) {
	s := serve(t, &fakeNode{id: "n1"})
	r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	r.Header.Set("Accept", "text/html")
	s.routes().ServeHTTP(w, r)

	page, script, _ := strings.Cut(w.Body.String(), "<script>")
	_, page, _ = strings.Cut(page, "</style>")
	if !strings.Contains(page, "<h2>Programs</h2>") {
		t.Errorf("the page has no heading for the programs:\n%s", page)
	}
	if text := regexp.MustCompile(`(?i)>[^<]*canister`).FindString(page); text != "" {
		t.Errorf("the page shows %q", text)
	}
	if text := regexp.MustCompile("(?i)[\"`][a-z ]*canisters? ").FindString(script); text != "" {
		t.Errorf("the script shows %q", text)
	}
}

func TestDashboardEventText(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs Node.js")
	}
	script, err := os.ReadFile("dashboard/page.js")
	if err != nil {
		t.Fatal(err)
	}

	functions := regexp.MustCompile(`(?ms)^function (in\w+Words|eventText).*?^}`).FindAllString(string(script), -1)
	program := strings.Join(functions, "\n") + `
		const otherModules = new Set(["0c"]), otherPrograms = new Set([2]), forms = new Map();
		eventText({text: process.argv[1], canister: Number(process.argv[2])})`

	for _, test := range []struct{ name, canister, line, want string }{
		{
			name: "values stay",
			line: `canisters run slower canister=canister err="my \" canister x" path=/canister round=3`,
			want: `programs run slower program=canister err="my \" canister x" path=/canister round=3`,
		},
		{
			name: "Go package",
			line: "module installed canister=bank principal=rrkah-cai module=60 round=3",
			want: "module installed program=bank module=60 round=3",
		},
		{
			name: "other module",
			line: "module installed canister=token principal=rrkah-cai module=0c round=3",
			want: "module installed program=token principal=rrkah-cai module=0c round=3",
		},
		{
			name:     "a program's own output",
			canister: "1",
			line:     "module installed canister=a principal=b module=60",
			want:     "module installed canister=a principal=b module=60",
		},
		{
			name:     "panic of a Go package",
			canister: "1",
			line:     "trapped in canister_update_put: canister trapped: no canister\nat f\nat canister_update_put",
			want:     "trapped in put: no canister\nat f",
		},
		{
			name:     "trap of another module",
			canister: "2",
			line:     "trapped in canister_init: canister trapped: no",
			want:     "trapped in canister_init: canister trapped: no",
		},
	} {
		got, err := exec.Command("node", "-p", program, test.line, test.canister).CombinedOutput()
		if err != nil || string(got) != test.want+"\n" {
			t.Errorf("%s: got %q, %v; want %q", test.name, got, err, test.want)
		}
	}
}
