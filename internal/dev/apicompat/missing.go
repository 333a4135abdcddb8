package apicompat

import (
	"go/types"
	"regexp"
	"slices"
	"strings"
)

var qualifiedName = regexp.MustCompile(`\w[\w/]*\.[A-Z]\w*`)

// movedPackages replaces the old paths of internal packages that released signatures mention. No user's program can
// import them, so it cannot depend on their paths.
var movedPackages = strings.NewReplacer("internal/chaosrun/simtest.", "internal/harness/simtest.")

// Missing returns the released API lines that the current API lacks. Aliases of a type count as the same type, a JSON
// object may have gained fields, and an internal package may have moved (movedPackages).
func Missing(released, now []string) []string {
	resolve := aliasResolver(now)
	today := map[string]bool{}
	var objects [][]string
	for _, line := range now {
		today[resolve(line)] = true
		if fields := objectFields(line); fields != nil {
			objects = append(objects, fields)
		}
	}
	var missing []string
	for _, line := range released {
		want := objectFields(line)
		hasAll := func(have []string) bool {
			return !slices.ContainsFunc(want, func(field string) bool { return !slices.Contains(have, field) })
		}
		if !today[resolve(movedPackages.Replace(line))] && (want == nil || !slices.ContainsFunc(objects, hasAll)) {
			missing = append(missing, line)
		}
	}
	return missing
}

// aliasResolver returns a function that replaces the aliases in a line by their targets.
func aliasResolver(lines []string) func(string) string {
	targets := map[string]string{}
	for _, line := range lines {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "alias" {
			targets[words[1]] = words[2]
		}
	}
	return func(line string) string {
		return qualifiedName.ReplaceAllStringFunc(line, func(name string) string {
			if target, ok := targets[name]; ok {
				return target
			}
			return name
		})
	}
}

// objectFields returns the fields of a "json" line, or nil for any other line. A field's named type is reduced to its
// name in lower case, so that the line still matches after the type has moved to another package and been exported.
func objectFields(line string) []string {
	list, ok := strings.CutPrefix(line, "json ")
	if !ok {
		return nil
	}
	fields := strings.Split(list, ", ")
	for i, field := range fields {
		name, kind, typed := strings.Cut(field, " ")
		if key, isMap := strings.CutPrefix(kind, "map["); isMap {
			// A list has a type's text from its last dot on, so a key from another package loses this prefix.
			kind = key
			fields[i] = name + " " + kind
		}
		if base := kind[strings.LastIndexAny(kind, "]*")+1:]; typed && types.Universe.Lookup(base) == nil {
			fields[i] = name + " " + strings.ToLower(base)
		}
	}
	return fields
}
