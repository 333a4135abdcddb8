package transport

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func clearEnvironment(t *testing.T) {
	for _, name := range []string{"URL", "TOKEN", "TOKEN_FILE", "CA"} {
		t.Setenv("LOCKSTEP_"+name, "")
	}
}

func TestCredentials(t *testing.T) {
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"outcome":"ok","result":%q,"status":"replied"}`, r.Header.Get("Authorization"))
	})
	plain := httptest.NewServer(echo)
	defer plain.Close()
	secure := httptest.NewUnstartedServer(echo)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	redirecting := httptest.NewTLSServer(http.RedirectHandler(plain.URL, http.StatusTemporaryRedirect))
	defer redirecting.Close()

	dir := testfiles.Write(t, map[string]string{"token": "\ufefffiled\r\n",
		"ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))})
	ca, tokenFile := filepath.Join(dir, "ca"), filepath.Join(dir, "token")

	for name, test := range map[string]struct{ url, token, tokenFile, ca, want string }{
		"the variable":           {url: secure.URL, ca: ca, want: "Bearer variable<nil>"},
		"the file":               {url: secure.URL, ca: ca, tokenFile: tokenFile, want: "Bearer filed<nil>"},
		"without TLS":            {url: plain.URL, ca: "missing", tokenFile: "missing", want: "<nil>"},
		"beside a URL with TLS":  {url: plain.URL + ", " + secure.URL, want: "<nil>"},
		"configured without TLS": {url: plain.URL, token: "own", want: "Bearer own<nil>"},
		"an unknown authority":   {url: secure.URL, want: "M: the call did not run: Post "},
		"a redirect":             {url: redirecting.URL, ca: ca, want: "M: the call did not run: https:"},
	} {
		t.Setenv("LOCKSTEP_URL", test.url)
		t.Setenv("LOCKSTEP_TOKEN", "variable")
		t.Setenv("LOCKSTEP_TOKEN_FILE", test.tokenFile)
		t.Setenv("LOCKSTEP_CA", test.ca)

		var header string
		err := newClient(t, Config{Token: test.token}).query(t.Context(), "M", []any{}, &header)
		if got := header + fmt.Sprint(err); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestInvalidConfig(t *testing.T) {
	clearEnvironment(t)
	t.Setenv("LOCKSTEP_CA", "config_test.go")
	for want, config := range map[string]Config{
		"set LOCKSTEP_URL":      {},
		"want http://HOST:PORT": {URLs: []string{"localhost:8000"}},
		"invalid token":         {URLs: []string{"http://a"}, Token: "a\nb"},
		"has no certificate":    {URLs: []string{"https://a"}},
	} {
		if _, err := New(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
