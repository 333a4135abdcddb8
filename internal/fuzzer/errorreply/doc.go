// Package errorreply guesses from the words in a reply that it reports an error. Both engines of cluster fuzz count
// successes by these guesses, and no violation depends on them.
package errorreply
