package node

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// A web page that the user has open may not change anything, by whatever name it reaches the node. Each request has
// the headers that a browser, or a program, sends.
func TestWebPagesAreRefused(t *testing.T) {
	c := startCluster(t, 1, func(cfg *Config) { cfg.AllowHosts = []string{"Lockstep.Example"} })
	c.leader()
	addr := c.nodes[0].HTTPAddr()
	_, port, _ := strings.Cut(addr, ":")
	for _, tc := range []struct {
		who, method, path, host string
		headers                 map[string]string
		want                    int
		text                    string
	}{
		{"curl", "POST", "/v1/sessions", addr, nil, 200, ""},
		{"curl by localhost", "POST", "/v1/sessions", "localhost:" + port, nil, 200, ""},
		{"a canister's site, which has no client protocol", "GET", "/v1/status", "n1.localhost:" + port, nil, 502,
			"there is no canister"},
		{"curl by IPv6", "GET", "/v1/status", "[::1]:" + port, nil, 200, ""},
		{"a scraper by another address", "GET", "/metrics", "10.1.2.3:" + port, nil, 200, ""},
		{"a name that is allowed", "POST", "/v1/sessions", "lockstep.example:" + port, nil, 200, ""},
		{"a form of another site", "POST", "/v1/canisters/x?mode=reinstall", addr,
			map[string]string{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site",
				"Sec-Fetch-Mode": "navigate"}, 403, "cluster call"},
		{"fetch of another site, no-cors", "POST", "/v1/canisters/x/update/wipe", addr,
			map[string]string{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site",
				"Sec-Fetch-Mode": "no-cors"}, 403, "cluster call"},
		{"a call in JSON by another site", "POST", "/v2/json/x/update/Wipe", addr,
			map[string]string{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site"}, 403, "cluster call"},
		{"a page of another port here", "POST", "/v1/sessions", addr,
			map[string]string{"Origin": "http://127.0.0.1:3000", "Sec-Fetch-Site": "same-site"}, 403, "cluster call"},
		{"a browser that tells no site", "POST", "/v1/sessions", addr,
			map[string]string{"Origin": "http://evil.example"}, 403, "cluster call"},
		{"a page in a sandbox", "POST", "/v1/sessions", addr, map[string]string{"Origin": "null"}, 403, "cluster call"},
		{"DELETE of another site", "DELETE", "/v1/canisters/x", addr,
			map[string]string{"Origin": "http://evil.example"}, 403, "cluster call"},
		{"a page of this node", "POST", "/v1/sessions", addr,
			map[string]string{"Origin": "http://" + addr, "Sec-Fetch-Site": "same-origin"}, 200, ""},
		{"a link of another site", "GET", "/v1/status", addr,
			map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate"}, 200, ""},
		{"a name made to lead here", "POST", "/v1/sessions", "evil.example:" + port,
			map[string]string{"Origin": "http://evil.example:" + port, "Sec-Fetch-Site": "same-origin"}, 403,
			"--allow-host evil.example"},
		{"reading by such a name", "GET", "/v1/status", "evil.example:" + port, nil, 403, "--allow-host evil.example"},
		{"a name that ends like localhost", "GET", "/", "evillocalhost", nil, 403, "--allow-host evillocalhost"},
		{"a name that begins like an address", "GET", "/", "127.0.0.1.evil.example", nil, 403, "--allow-host"},
	} {
		request, err := http.NewRequestWithContext(c.ctx, tc.method, "http://"+addr+tc.path, strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		request.Host = tc.host
		for name, value := range tc.headers {
			request.Header.Set(name, value)
		}
		response, err := c.http.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || response.StatusCode != tc.want || !strings.Contains(string(text), tc.text) {
			t.Errorf("%s: %d %.200s, %v; want %d with %q", tc.who, response.StatusCode, text, err, tc.want, tc.text)
		}
	}
}
