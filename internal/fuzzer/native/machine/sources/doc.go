// Package sources controls the clock, random numbers, map order and the time zone in the process of a machine.
//
// It is compiled into the user's test binary, and finds out by itself whether the standard library has the hooks of
// package stdlib. Without them it controls nothing.
package sources
