package canister

/*
static int lockstep_has_avx2(void) {
#if defined(__x86_64__)
	return __builtin_cpu_supports("avx2");
#else
	return 0;
#endif
}
*/
import "C"

// winchSupportsCPU reports whether the engine may use Winch on this CPU. Winch needs AVX2 for vector instructions. It
// also has a backend for arm64, whose frames frameSizes cannot read.
//
// The C compiler's probe is used because Go's obeys GODEBUG, which differs between a simulation and its parent.
func winchSupportsCPU() bool { return C.lockstep_has_avx2() != 0 }
