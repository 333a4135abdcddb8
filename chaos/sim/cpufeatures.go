package sim

import (
	"os"
	"slices"
	"strings"
)

// Go selects its hash, checksum and garbage collector routines by CPU features. The variants differ in stack and heap
// use, and growing a stack or the heap consumes random numbers that the runtime also uses to order select cases and
// timers. To get the same run on every machine, a child's Go code is therefore limited to a fixed set of features.
// Pages are still hashed with the SHA instructions or AVX-512, because all kernels of package sha256x2 use the same
// stack.

// features lists the CPU features that Intel has had since Haswell and AMD since Zen, by their GODEBUG names.
var features = []string{"aes", "avx", "avx2", "bmi1", "bmi2", "pclmulqdq", "popcnt", "sse41", "sse42", "ssse3"}

// onlyFeatures returns the GODEBUG settings that disable all CPU features except those in the list features.
func onlyFeatures() string {
	return "cpu.all=off,cpu." + strings.Join(features, "=on,cpu.") + "=on"
}

// missingFeatures returns the features that this CPU lacks. It asks Linux, since this program's own GODEBUG may hide
// some.
func missingFeatures() []string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return nil
	}
	return missingIn(string(info))
}

func missingIn(cpuinfo string) []string {
	words := strings.Fields(strings.ReplaceAll(cpuinfo, "sse4_", "sse4"))
	return slices.DeleteFunc(slices.Clone(features), func(name string) bool { return slices.Contains(words, name) })
}

// withoutFeatureWarnings removes Go's startup warnings about features that the CPU lacks or the build requires.
func withoutFeatureWarnings(output string) string {
	for strings.HasPrefix(output, "GODEBUG") {
		_, output, _ = strings.Cut(output, "\n")
	}
	return output
}
