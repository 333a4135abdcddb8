// Package callresult decides whether a call has succeeded. The verdicts of fuzz, drill, chaos and run all use it.
//
// Its decision counts only certain failures: a status without a reply, and a reply that is an error by its type.
// errorwords.go has the searches' guesses from the words in a reply.
package callresult
