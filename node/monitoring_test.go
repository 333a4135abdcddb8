package node

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func monitoringFile(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "packaging", "monitoring", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The board shows every metric, and neither board nor alerts name any other. Where Prometheus is installed it scrapes
// a cluster with TLS by the example's settings: every panel has data, and a replica that stops raises its alert.
// `make monitoring-check` brings Prometheus.
func TestMonitoring(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 3, func(cfg *Config) { a.equip(cfg); cfg.CheckpointEvery = 4 })
	client := a.client(c, a.write)
	c.install(client, "counter")
	board, alerts := monitoringFile(t, "grafana.json"), monitoringFile(t, "alerts.yml")
	var served string
	for _, n := range c.nodes {
		served += a.visit(n, a.read, "GET /metrics")
	}
	for _, name := range regexp.MustCompile(`lockstep_\w+`).FindAllString(board+alerts, -1) {
		isOfArchive := strings.HasPrefix(name, "lockstep_archive_") // package follow checks those
		if !isOfArchive && !strings.Contains(served, "\n"+name+"{") {
			t.Errorf("no node has the metric %s", name)
		}
	}
	for _, name := range regexp.MustCompile(`# TYPE (\w+)`).FindAllStringSubmatch(served, -1) {
		if !strings.Contains(board, name[1]+"{") && !strings.Contains(board, name[1]+"_bucket{") {
			t.Errorf("grafana.json does not show %s", name[1])
		}
	}
	var parsed struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	a.check(json.Unmarshal([]byte(board), &parsed))
	if _, err := exec.LookPath("prometheus"); err != nil || t.Failed() {
		t.Log("the queries were not run")
		return
	}

	hasData, queries := startPrometheus(a, c), 0
	variables := strings.NewReplacer("$job", "lockstep", "$__rate_interval", "1m")
	for _, panel := range parsed.Panels {
		for _, target := range panel.Targets {
			c.eventually(target.Expr, func() bool {
				c.add(client, "counter", 1)
				return hasData(variables.Replace(target.Expr))
			})
			queries++
		}
	}
	t.Logf("%d queries of the board have data", queries)
	c.eventually("all are scraped, and quiet", func() bool { // the disk of the test's machine may be full or slow
		return hasData(`sum(up) == 3 and on () absent(ALERTS{alertname!~"LockstepDisk.*"})`)
	})
	c.stop(0)
	c.stop(1)
	c.eventually("alerts", func() bool {
		return hasData(`count(ALERTS{alertname=~"LockstepDown|LockstepNoLeader"}) == 3`)
	})
}

// startPrometheus returns a function that reports whether a query returns a number.
func startPrometheus(a *issuer, c *cluster) func(query string) bool {
	peers, address, config := c.cfgs[0].Peers, reserve(c.t), filepath.Join(a.dir, "prometheus.yml")
	here := strings.NewReplacer("15s", "1s", "10.0.0.1:8000", peers[0].HTTP, "10.0.0.2:8000", peers[1].HTTP,
		"10.0.0.3:8000", peers[2].HTTP)
	text := here.Replace(monitoringFile(c.t, "prometheus.yml"))
	if strings.Count(text, `"127.`) != len(peers) {
		c.t.Fatal("the example has other targets than the test replaces")
	}
	a.check(os.WriteFile(config, []byte(text), 0o600))
	a.check(os.WriteFile(filepath.Join(a.dir, "alerts.yml"), []byte(monitoringFile(c.t, "alerts.yml")), 0o600))
	server := exec.CommandContext(c.t.Context(), "prometheus", "--config.file", config, "--storage.tsdb.path",
		c.t.TempDir(), "--web.listen-address", address)
	server.Stderr = c.log
	a.check(server.Start())
	c.t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	return func(query string) bool {
		response, err := http.PostForm("http://"+address+"/api/v1/query", url.Values{"query": {query}})
		if err != nil {
			return false
		}
		defer response.Body.Close()
		var answer struct {
			Error string
			Data  struct{ Result []struct{ Value [2]any } }
		}
		if err := json.NewDecoder(response.Body).Decode(&answer); err == nil && answer.Error != "" {
			c.t.Fatalf("%s: %s", query, answer.Error)
		}
		return len(answer.Data.Result) > 0 && answer.Data.Result[0].Value[1] != "NaN"
	}
}
