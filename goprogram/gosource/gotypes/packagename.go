package gotypes

import (
	"go/token"
	"regexp"
	"strings"
)

var notInPackageName = regexp.MustCompile(`^[^a-z]+|[^a-z0-9_]`)

// PackageName returns a name for an importable package in a directory with the given base name, or "" if none
// resembles it.
func PackageName(base string) string {
	name := notInPackageName.ReplaceAllString(strings.ToLower(base), "")
	if !token.IsIdentifier(name) || name == "main" || name == "init" {
		return ""
	}
	return name
}
