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
	{name: "root-agreement", doc: rootsDoc, start: startRoots, required: true, losable: true},
	{name: "apply-order", doc: orderDoc, start: startOrder, required: true, losable: true},
	{name: "log-matching", doc: matchingDoc, start: startMatching, losable: true},
	{name: "one-leader", doc: leadersDoc, start: startLeaders, losable: true},
	{name: "committed-kept", doc: committedDoc, start: startCommitted, losable: true},
	{name: "durability", doc: durabilityDoc, start: startDurability, losable: true},
	{name: "protocol", doc: protocolDoc, start: startProtocol},
	{name: "exactly-once", doc: onceDoc, start: startOnce, losable: true},
	{name: "linearizability", doc: linearDoc, start: startLinear, required: true, losable: true},
	{name: "second-opinion", doc: opinionDoc, start: startOpinion, losable: true},
	{name: "conservation", doc: conservationDoc, start: startConservation, losable: true},
	{name: "cycles", doc: cyclesDoc, start: startCycles, losable: true},
	{name: Properties, doc: propertiesDoc, start: startProperties},
	{name: "checkpoint-truth", doc: checkpointsDoc, start: startCheckpoints, losable: true},
	{name: "corruption-refused", doc: corruptionDoc, start: startCorruption, losable: true},
	{name: "inspection", doc: inspectionDoc, start: startInspection, losable: true},
	{name: "replay-equivalence", doc: replayDoc, start: startReplayed, losable: true},
	{name: "no-panic", doc: panicDoc, start: startPanic},
	{name: "liveness", doc: livenessDoc, start: startLiveness, required: true, stallable: true},
	{name: "bounded-resources", doc: boundsDoc, start: startBounds},
	{name: faultsFired, doc: firedDoc, start: startFired},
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
	all := append([]entry{commandEntry, testEntry, repliesEntry, watchesEntry}, registry...)
	i := slices.IndexFunc(all, func(e entry) bool { return e.name == name })
	if i < 0 {
		return ""
	}
	return all[i].doc
}
