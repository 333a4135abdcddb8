// Package retrytext shortens the text of a result that a session keeps for retries, and recognizes such a text. Its
// output is part of the replicated state, so a change needs a new rule set.
package retrytext
