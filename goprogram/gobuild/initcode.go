package gobuild

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// The generated init functions have a statement for each variable or file of a program. A replica refuses a function
// that is too much work for its compiler, such as one that registers 4000 variables. So long lists are split into
// several functions.

// maxInitStatements is the number of statements in one init function. It is far below a replica's limit, and above what
// a small program needs.
const maxInitStatements = 200

// splitInit returns the body of an init function, with a further such function after every maxInitStatements. Each line
// of body must be a statement. Go runs the init functions of a file in their order.
func splitInit(body string) string {
	var parts []string
	for lines := range slices.Chunk(slices.Collect(strings.Lines(body)), maxInitStatements) {
		parts = append(parts, strings.Join(lines, ""))
	}
	return strings.Join(parts, "}\n\nfunc init() {\n")
}

// assignment returns statements for splitInit that give a variable a value. A large map takes one statement for each
// entry.
func assignment(variable string, value any) string {
	m := reflect.ValueOf(value)
	if m.Kind() != reflect.Map || m.Len() <= maxInitStatements {
		return fmt.Sprintf("\t%s = %#v\n", variable, value)
	}

	var entries []string
	for key, element := range m.Seq2() {
		entries = append(entries, fmt.Sprintf("\t%s[%#v] = %#v\n", variable, key, element))
	}
	slices.Sort(entries) // the same source must give the same module
	return fmt.Sprintf("\t%s = %T{}\n%s", variable, value, strings.Join(entries, ""))
}
