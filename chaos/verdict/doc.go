// Package verdict has the results of all test commands, with their exit codes.
//
// Commands spell one result differently: a chaos run has "agreed", a search has "held", and a drill has "passed". Those
// words are in users' scripts and in stored reports, so each is a value of its own. Code that handles the results of
// several commands compares their exit codes, or their Generic forms.
package verdict
