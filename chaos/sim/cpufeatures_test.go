package sim

import (
	"slices"
	"testing"
)

func TestMissingFeaturesAreNamed(t *testing.T) {
	const ivyBridge = "flags\t: fpu pni pclmulqdq ssse3 sse4_1 sse4_2 popcnt aes avx erms\n"
	if got := missingIn(ivyBridge); !slices.Equal(got, []string{"avx2", "bmi1", "bmi2"}) {
		t.Error(got)
	}
	if got := withoutFeatureWarnings("GODEBUG: can not enable \"avx2\", missing CPU support\npanic: x\n"); got != "panic: x\n" {
		t.Error(got)
	}
}
