// Package facility lets tests skip where the host lacks or denies a kernel facility, and only there.
//
// A test probes the facility with the product's own code. A denial skips the test and names the facility; any other
// error fails it. A broken probe could look like a denial, so make check lists the facilities that an independent
// program found (.ci/host.c) in the variable LOCKSTEP_FACILITIES. A skip for listed facilities fails.
package facility
