package node

import (
	"encoding/json"
	"net/http"
	"testing"
)

// TestClusterReportNamesTheSilent: the report lists every replica, with the reason if it is unreachable.
func TestClusterReportNamesTheSilent(t *testing.T) {
	c := startCluster(t, 3, nil)
	c.leader()
	c.stop(2)
	answer, err := http.Get("http://" + c.nodes[0].HTTPAddr() + "/v1/cluster")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var report ClusterReport
	if err := json.NewDecoder(answer.Body).Decode(&report); err != nil || len(report.Replicas) != 3 {
		t.Fatalf("%+v, %v", report, err)
	}
	for i, r := range report.Replicas {
		if up := i != 2; (r.Status != nil) != up || (r.Error == "") != up {
			t.Errorf("%s: status %v, error %q", r.ID, r.Status != nil, r.Error)
		}
	}
}
