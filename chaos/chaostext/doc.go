// Package chaostext returns the evidence of a chaos run with its parts kept apart, for the terminal and the page.
// Histories and verdicts store it as strings, so each function reads only the fields whose layout Lockstep decides.
package chaostext
