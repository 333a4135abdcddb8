package canister

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

// Other allocators have no such call, and return free pages by themselves.
static void lockstep_trim(void) {
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
*/
import "C"

// releaseCompilerMemory returns the free pages of the C heap to the operating system, after p was compiled or loaded.
// A compiler frees tens of megabytes for a Go program. glibc keeps them for later calls of malloc, which a replica
// hardly makes. A small module frees too little to pay for a walk through the heap.
func releaseCompilerMemory(p *Program) {
	if len(p.Binary) >= smallModule {
		C.lockstep_trim()
	}
}
