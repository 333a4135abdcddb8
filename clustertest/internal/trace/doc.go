// Package trace keeps the events of a run, and prints them in a given number of lines.
//
//	Tail ─▶ []Line ─▶ List.Whole: every line, for a file
//	                  List.Brief: fold repeats ─▶ fold similar lines ─▶ omit lines, until they fit
//
// A folded line says how often its caller has got that result for that call, and until when. Only the order among the
// folded calls is lost. The package starts no goroutines.
package trace
