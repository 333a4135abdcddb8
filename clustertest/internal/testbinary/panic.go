package testbinary

import (
	"regexp"
	"strings"
)

const systemPackages = `github\.com/(hashicorp/raft|bytecodealliance/wasmtime-go|` +
	`lockstep-raft/lockstep/(canister|chaos|fsm|memstore|node|pagetrie|raftguard|snapshot))[./]`

// systemFrame matches a trace that begins in the code of the cluster, and anySystemFrame one that has any frame there.
var (
	systemFrame    = regexp.MustCompile(`^` + systemPackages)
	anySystemFrame = regexp.MustCompile(`(?m)^(created by )?` + systemPackages)
)

// withoutCarriers hides the frames of the packages of chaos that run the test's own handlers and clients. They are not
// the code of the cluster.
var withoutCarriers = strings.NewReplacer("lockstep/chaos/simhttp.", "", "lockstep/chaos/callstream.", "").Replace

// OwnPanic returns the part of a crashed process's output that describes a panic or fatal error in a goroutine of the
// test. It returns "" if there is none, or if the goroutine ran the code of the cluster.
func OwnPanic(output string) string {
	at := crash.FindStringIndex(output)
	if at == nil {
		return ""
	}
	parts := strings.SplitAfter(output[at[0]:], "\n\n")
	for i, part := range parts {
		if !strings.HasPrefix(part, "goroutine ") {
			continue
		}
		if anySystemFrame.MatchString(withoutCarriers(part)) {
			break
		}
		return strings.TrimSpace(strings.Join(parts[:i+1], ""))
	}
	return ""
}

var crash = regexp.MustCompile(`(?m)^(panic|fatal error): `)
