package fuzzer

// Technique names an optimization of the search over purely random generation. Config.Without can switch it off.
type Technique string

// The techniques that Config.Without can switch off.
const (
	TechniqueGuidance Technique = "guidance" // coverage instrumentation, the corpus, and solving comparisons
	TechniqueStates   Technique = "states"   // resuming from saved states, instead of replaying from the initial state
)
