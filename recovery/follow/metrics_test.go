package follow

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestMetrics(t *testing.T) {
	r := newRig(t)
	r.Metrics = new(Metrics)
	scrape := func() map[string]float64 {
		r.publish()
		response := httptest.NewRecorder()
		r.Metrics.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		values := map[string]float64{}
		for line := range strings.Lines(response.Body.String()) {
			if name, text, _ := strings.Cut(strings.TrimSpace(line), " "); name != "#" {
				values[name], _ = strconv.ParseFloat(text, 64)
			}
		}
		return values
	}

	_, last := r.archive.History()
	marked := time.Unix(0, last.Time)
	least := time.Since(marked).Seconds()
	before := scrape()
	if lag := before["lockstep_archive_lag_seconds"]; lag < least || lag > time.Since(marked).Seconds() {
		t.Errorf("the lag is %v, and at least %v have passed", lag, least)
	}
	if before["lockstep_archive_gaps_total"] != 0 || before["lockstep_archive_backup_timestamp_seconds"] == 0 {
		t.Errorf("got %v", before)
	}

	r.change(func(*rig) {
		r.first.RunTo(9)
		r.first.compacted, r.second.compacted = 14, 14
	})
	must(t, r.poll(t.Context()))
	after := scrape()
	if after["lockstep_archive_gaps_total"] != 1 || after["lockstep_archive_backup_timestamp_seconds"] != 0 {
		t.Errorf("after a gap: %v", after)
	}

	alerts, err := os.ReadFile("../../packaging/monitoring/alerts.yml")
	must(t, err)
	for _, name := range regexp.MustCompile(`lockstep_archive_\w+`).FindAllString(string(alerts), -1) {
		if _, isServed := before[name]; !isServed {
			t.Errorf("an alert names %s, which no writer has", name)
		}
	}
}
