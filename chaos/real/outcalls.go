package real

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// prepareOutcalls writes Options.OutcallAnswers, or else the workload's, to a file for the replicas. It fails if a host
// in Options.AllowOutcalls has a port that this run listens on. The replicas cannot check that themselves, because they
// know neither the command's address nor their peers' real ports behind the proxies.
func (r *run) prepareOutcalls() error {
	var own []string
	for _, m := range r.members {
		own = append(own, m.raft.Addr, m.http.Addr)
	}
	if r.command != nil {
		own = append(own, r.command.addresses...)
	}
	for _, host := range r.AllowOutcalls {
		for _, address := range own {
			if portOf(host) == portOf(address) {
				return fmt.Errorf("outcalls to %s are allowed, but the cluster listens at %s", host, address)
			}
		}
	}
	if r.OutcallAnswers == nil && len(r.AllowOutcalls) == 0 {
		r.OutcallAnswers = r.work.Workload.OutcallAnswers()
	}
	if r.OutcallAnswers == nil {
		return nil
	}
	return os.WriteFile(r.answersFile(), r.OutcallAnswers, 0o644)
}

func portOf(address string) int {
	_, text, _ := net.SplitHostPort(address)
	port, _ := net.LookupPort("tcp", text) // 0 if it is invalid, which the replicas report
	return port
}

// answersFile returns the path of the file that holds Options.OutcallAnswers, or "" if there are none.
func (r *run) answersFile() string {
	if r.OutcallAnswers == nil {
		return ""
	}
	return filepath.Join(r.data, "outcalls.jsonl")
}
