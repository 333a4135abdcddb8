// Package callresult decides whether a call has succeeded. The verdicts of fuzz, drill, chaos and run all use it.
//
// It reports only certain failures: a status without a reply, and a reply that is an error by its type. Guesses, such
// as that false means a refusal, belong to the fuzzer.
package callresult
