// Package ddmin enumerates the parts of a failing input that a shrinker tries to remove, as the complement step of
// delta debugging does (Zeller and Hildebrandt, 2002).
//
// The caller owns the input, which is a list. It tries each removal, and keeps the shorter list if that still fails. So
// the functions read the list's current length again after each attempt. The caller ends the loop when its budget is
// spent.
//
// The native search copies this package into the user's test binary, so it imports only the standard library.
package ddmin
