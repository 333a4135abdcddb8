// Package watchcheck judges the polls that a leader serves (package watch), by running their queries itself. It sits in
// the replica, so no delay of a network can cause an accusation. Its runs print nothing and cause no round.
//
// A poll is wrong if:
//
//   - its answer is of an older state than the one at its start;
//   - its answer is not what the query gives on the state that it names;
//   - it keeps waiting while the query gives only other answers for seconds. The allowance grows with the cost of
//     all watches, since load may delay them.
//
// A new answer that differs from the last only in the order of a list gets a warning: it probably ranges over a map.
//
// The judge cannot see a leader that has been deposed without knowing it. The check "linearizability" can.
//
// # Goroutines
//
// Each judged poll has one, which ends with it.
package watchcheck
