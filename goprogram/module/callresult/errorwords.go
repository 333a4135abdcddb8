package callresult

import (
	"regexp"
	"slices"
	"strings"
)

// This file guesses from the words in a reply that it reports an error. Both engines of cluster fuzz count
// successes by these guesses. Only IsErrorField can cause a violation, if two versions disagree on it.

const errorWords = `err|error|fail|failed|failure|not|cannot|invalid|unknown|unauthori[sz]ed|forbidden|denied|` +
	`refused|insufficient|already|too|wrong|bad`

var (
	// ErrorName matches a name that begins or ends with a word for errors, in camel case or snake case.
	ErrorName = regexp.MustCompile(`^(?i:` + errorWords + `)([^a-z]|$)|^[Nn]o[A-Z_]|(?i:error|not_?found|exceeded)$`)
	// ErrorText matches a message with such a word.
	ErrorText = regexp.MustCompile(`(?i)\b(` + errorWords + `|must|only|no such)\b`)
)

// IsErrorField reports whether a field of a reply says that the call has failed. value is written as in JSON or in Go.
func IsErrorField(name, value string) bool {
	switch strings.ToLower(strings.ReplaceAll(name, "_", "")) {
	case "err", "error", "errmsg", "errormsg", "errormessage", "errcode", "errorcode":
		return !slices.Contains([]string{"null", "nil", `""`, "0", "false", `"ok"`}, strings.ToLower(value))
	case "ok", "success":
		return value == "false"
	}
	return false
}
