// Package moment parses a point in a cluster's past as people type it: a round or a time. It refuses a text that could
// mean several instants.
package moment
