package real

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// liveKinds are the kinds of faults that a Live cluster takes. Their injectors use only the proxies, a processControl
// and the replicas' folders, and call injection.announce. Live.corruptPage replaces the injector of plan.CorruptPage.
var liveKinds = []plan.Kind{plan.Kill, plan.Restart, plan.Pause, plan.Starve, plan.Partition, plan.Cut, plan.Ring,
	plan.Bridge, plan.Delay, plan.SlowLink, plan.CorruptLink, plan.SlowInstall, plan.TruncatedInstall, plan.Wipe,
	plan.DeleteLog, plan.CorruptPage}

// whyNotLive returns the reason why a kind is not in liveKinds.
func whyNotLive(s plan.Spec) string {
	const inRun = "; put it into a plan for cluster chaos --real"
	switch s.Kind {
	case plan.Crash:
		return "a process that is killed loses no writes; use kill, or put it into a plan for cluster chaos --sim"
	case plan.Members:
		return "cluster member changes the members of a running cluster"
	case plan.Backup, plan.Restore:
		return "use cluster backup and cluster restore"
	case plan.Rolling:
		return "it rotates the options of a plan's replicas; use restart on one replica after the other"
	case plan.Swizzle:
		return "it follows a schedule of its own, which heal could not end; use cut"
	case plan.CorruptCkpt, plan.CorruptLog:
		return "only a chaos run knows which corrupt files a replica has already replaced" + inRun
	}
	if s.Layers&plan.Real == 0 {
		return "it needs a simulated network, disk or clock; put it into a plan for cluster chaos --sim"
	}
	return "it needs hooks inside the replica's process, which only a chaos run has" + inRun
}

func destroysData(k plan.Kind) bool { return k == plan.Wipe || k == plan.DeleteLog }

func hitsProcess(k plan.Kind) bool {
	return destroysData(k) || k == plan.Kill || k == plan.Restart || k == plan.Pause || k == plan.Starve
}

// parseLiveFault parses a fault without its times, such as "kill nodes=leader", for a cluster of the given size.
func parseLiveFault(text string, replicas int) (*plan.Fault, error) {
	words := strings.Fields(text)
	if len(words) == 0 || words[0] == "at" || words[0] == "for" {
		return nil, errors.New(`want a fault without "at TIME" and "for TIME", such as "kill nodes=leader"`)
	}
	spec, known := plan.SpecOf(plan.Kind(words[0]))
	switch {
	case packetLoss.MatchString(words[0]):
		return nil, errors.New("packet loss needs a simulated network, as in cluster chaos --sim. TCP turns it into " +
			"delays and broken connections, so use delay with jitter=, or corrupt-link")
	case !known:
		return nil, fmt.Errorf("unknown fault %.40q: want one of %s", words[0], kindNames(liveKinds))
	case !slices.Contains(liveKinds, spec.Kind):
		return nil, fmt.Errorf("%s cannot be injected into a running cluster: %s", spec.Kind, whyNotLive(spec))
	}

	if slices.Contains(spec.Needs, "nodes") {
		words = labelNodes(words)
	}
	random := slices.Index(words, "nodes="+string(randomNode))
	if random >= 0 {
		words[random] = "nodes=" + string(plan.Follower) // the plan language's nearest role
	}
	f, err := parseFaultLine(fmt.Sprintf("at 0s for %v %s", safetyTimeout, strings.Join(words, " ")))
	if err != nil {
		return nil, fmt.Errorf("%w\n  %s", err, syntaxOf(spec))
	}
	if random >= 0 {
		f.Nodes = plan.Named(randomNode)
	}

	if f.When != "" || f.Ends != "" || f.Until != "" || f.Nodes.Who == plan.Subject || f.To.Who == plan.Subject {
		return nil, errors.New("when=, ends=, until= and subject need the events of a chaos run")
	}
	for _, n := range slices.Concat(f.Nodes.Nodes, f.To.Nodes) {
		if n > replicas {
			return nil, fmt.Errorf("there is no replica %d: the highest number is %d", n, replicas)
		}
	}
	return f, nil
}

// packetLoss matches plan.Loss, and the names that a user may guess for it.
var packetLoss = regexp.MustCompile(`^(loss$|drop|packet)`)

// labelNodes turns the words without a key that follow the kind into the value of nodes=, unless there is one.
func labelNodes(words []string) []string {
	labeled := []string{words[0]}
	var nodes []string
	for _, word := range words[1:] {
		switch {
		case strings.HasPrefix(word, "nodes="):
			return words
		case strings.Contains(word, "="):
			labeled = append(labeled, word)
		default:
			nodes = append(nodes, word)
		}
	}

	if nodes != nil {
		labeled = append(labeled, "nodes="+strings.Join(nodes, ","))
	}
	return labeled
}

// planPosition matches the file name and line number in an error of plan.Parse.
var planPosition = regexp.MustCompile(`^plan:(\d+:)? `)

// parseFaultLine parses a fault's line as the only fault of a plan. A valid plan states exactly the harm that its faults
// can do, so each statement is tried.
func parseFaultLine(line string) (*plan.Fault, error) {
	var first error
	for _, allow := range []plan.Allow{{}, {Stall: true}, {Loss: true}, {Stall: true, Loss: true}} {
		head := plan.Plan{Time: plan.Time{Run: plan.MaxTime, Quiet: plan.MaxTime}, Allow: allow,
			Replicas: make([]plan.Options, plan.MaxReplicas), Workload: plan.Workload{Name: "demo", Clients: 1}}
		p, err := plan.Parse(strings.NewReader(head.String()+line+"\n"), "plan")
		if err == nil {
			return &p.Faults[0], nil
		}
		first = cmp.Or(first, err)
	}
	return nil, errors.New(planPosition.ReplaceAllString(first.Error(), ""))
}

// syntaxOf returns the syntax of a kind of fault, without its times.
func syntaxOf(s plan.Spec) string {
	return strings.TrimPrefix(s.Line(), "at TIME for TIME ")
}

// textOf returns a fault's line without its times.
func textOf(f plan.Fault) string {
	f.At, f.For = 0, 0
	return strings.TrimPrefix(f.String(), "at 0s ")
}

func kindNames(kinds []plan.Kind) string {
	var all []string
	for _, k := range kinds {
		all = append(all, string(k))
	}
	return strings.Join(all, ", ")
}
