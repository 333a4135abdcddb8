package check

import "slices"

// entry describes a checker in the registry.
type entry struct {
	name string
	// doc says what must hold, by what events it is judged, and what the checker cannot see.
	doc string
	// required means that a run is undecided if it has no events for this checker.
	required bool
	// losable means that this checker's violations are excused if the plan allows data loss, and stallable that they
	// are excused if the plan allows the cluster to stall.
	losable, stallable bool
	start              func(*Suite) checker
}

// registry lists the checkers in the order in which they see each event. If several flag the same event, the first is
// reported.
var registry = []entry{
	{"root-agreement", rootsDoc, true, true, false, startRoots},
	{"apply-order", orderDoc, true, true, false, startOrder},
	{"log-matching", matchingDoc, false, true, false, startMatching},
	{"one-leader", leadersDoc, false, true, false, startLeaders},
	{"committed-kept", committedDoc, false, true, false, startCommitted},
	{"exactly-once", onceDoc, false, true, false, startOnce},
	{"linearizability", linearDoc, true, true, false, startLinear},
	{"second-opinion", opinionDoc, false, true, false, startOpinion},
	{"conservation", conservationDoc, false, true, false, startConservation},
	{"cycles", cyclesDoc, false, true, false, startCycles},
	{Properties, propertiesDoc, false, false, false, startProperties},
	{"checkpoint-truth", checkpointsDoc, false, true, false, startCheckpoints},
	{"corruption-refused", corruptionDoc, false, true, false, startCorruption},
	{"inspection", inspectionDoc, false, true, false, startInspection},
	{"replay-equivalence", replayDoc, false, true, false, startReplayed},
	{"no-panic", panicDoc, false, false, false, startPanic},
	{"liveness", livenessDoc, true, false, true, startLiveness},
	{"bounded-resources", boundsDoc, false, false, false, startBounds},
	{faultsFired, firedDoc, false, false, false, startFired},
}

// Names lists the checkers.
func Names() []string {
	var names []string
	for _, e := range registry {
		names = append(names, e.name)
	}
	return names
}

// Doc returns a short description of what a checker verifies, or "" for an unknown name.
func Doc(name string) string {
	if name == Command {
		return commandDoc
	}
	i := slices.IndexFunc(registry, func(e entry) bool { return e.name == name })
	if i < 0 {
		return ""
	}
	return registry[i].doc
}

func contains(names []string, name string) bool { return slices.Contains(names, name) }
