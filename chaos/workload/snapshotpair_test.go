package workload

import "testing"

func TestProbeLeavesOutTheSnapshotPairAndMethodsForGoValues(t *testing.T) {
	m := Module{Name: "app", Updates: []string{"on", "put", "restore"}, Queries: []string{"snapshot"},
		SnapshotPair: []string{"restore", "snapshot"}, NeedGoValues: []string{"on"}}
	messages, err := Probe([]Module{m}, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	for range 50 {
		if method := messages.Next().Method; method != "put" {
			t.Fatalf("%s is called", method)
		}
	}
}
