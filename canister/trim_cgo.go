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

// malloc_trim leaves the end of a thread's heap to free, whose threshold for that grows to 64 MiB once a large block
// has been freed. Fixing it also fixes the threshold for mmap, so that is set to the value it would reach.
static void lockstep_limit_spare(void) {
#ifdef __GLIBC__
	mallopt(M_TRIM_THRESHOLD, 4 << 20);
	mallopt(M_MMAP_THRESHOLD, 32 << 20);
#endif
}
*/
import "C"

import "sync"

// releaseCompilerMemory returns the free pages of the C heap to the operating system, after p was compiled or loaded.
// A compiler frees tens of megabytes for a Go program. glibc keeps them for later calls of malloc, which a replica
// hardly makes. A small module frees too little to pay for a walk through the heap.
func releaseCompilerMemory(p *Program) {
	if len(p.Binary) >= smallModule {
		trimCHeap()
	}
}

func trimCHeap() { C.lockstep_trim() }

// limitSpareCHeap keeps the compilers' threads from holding on to tens of megabytes each. It affects the process.
var limitSpareCHeap = sync.OnceFunc(func() { C.lockstep_limit_spare() })
