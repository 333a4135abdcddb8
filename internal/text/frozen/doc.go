// Package frozen has the text functions whose results may become replicated state, such as the reason for a refusal.
//
// The standard library classifies runes by the Unicode version of the Go that built the program: Go 1.26 quotes U+1FAE9
// as an escape, and Go 1.27 as it is. Replicas that different versions of Go have built must reach the same root, and
// old rounds must replay. So these functions return what their namesakes return under Unicode 15.0.0, for ever.
//
// A test in internal/dev/repotest keeps the namesakes out of the packages that compute outcomes.
package frozen
