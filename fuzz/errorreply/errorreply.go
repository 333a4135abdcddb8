package errorreply

import (
	"regexp"
	"slices"
	"strings"
)

const errorWords = `err|error|fail|failed|failure|not|cannot|invalid|unknown|unauthori[sz]ed|forbidden|denied|` +
	`refused|insufficient|already|too|wrong|bad`

var (
	// Name matches a name that begins or ends with a word for errors, in camel case or snake case.
	Name = regexp.MustCompile(`^(?i:` + errorWords + `)([^a-z]|$)|^[Nn]o[A-Z_]|(?i:error|not_?found|exceeded)$`)
	// Text matches a message with such a word.
	Text = regexp.MustCompile(`(?i)\b(` + errorWords + `|must|only|no such)\b`)
)

// IsField reports whether a field of a reply says that the call has failed. value is written as in JSON or in Go.
func IsField(name, value string) bool {
	switch strings.ToLower(strings.ReplaceAll(name, "_", "")) {
	case "err", "error", "errmsg", "errormsg", "errormessage", "errcode", "errorcode":
		return !slices.Contains([]string{"null", "nil", `""`, "0", "false", `"ok"`}, strings.ToLower(value))
	case "ok", "success":
		return value == "false"
	}
	return false
}
