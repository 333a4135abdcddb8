// Package errorreply guesses from the words in a reply that it reports an error. Both engines of cluster fuzz count
// successes by these guesses. Only IsField can cause a violation, if two versions disagree on it.
package errorreply
