package gobuild

import (
	"fmt"
	"slices"
	"strings"
)

// Flags are the flags of another go command, such as the user's go test. A build follows them so that it compiles the
// same program.
type Flags struct {
	// Args have the form -name=value, and override GOFLAGS.
	Args []string
	// Dir is the directory of that command, against which the paths in Args and GOFLAGS are resolved. "" means the
	// package's directory.
	Dir string
	// Experiment, if not "", replaces GOEXPERIMENT.
	Experiment string
	// PreferFSM selects the raft.FSM of a package that is also an ordinary program, unless the ordinary program has its
	// own Snapshot and Restore.
	PreferFSM bool
}

// flagValues maps the name of a flag, without dashes, to its values in the order in which the go command reads them.
type flagValues map[string][]string

func parseFlags(args []string) flagValues {
	values := flagValues{}
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		values[name] = append(values[name], value)
	}
	return values
}

// last returns the value that takes effect, and whether the flag is set.
func (f flagValues) last(name string) (string, bool) {
	if len(f[name]) == 0 {
		return "", false
	}
	return f[name][len(f[name])-1], true
}

// toolFlags returns the arguments that the flag name, "ldflags" or "gcflags", may pass to its tool. A value has the
// form [PATTERN=]ARGS, and one for all packages replaces the earlier values. pattern is "" unless some of the arguments
// apply only to the packages that match it.
func (f flagValues) toolFlags(name string) (args []string, pattern string) {
	for _, value := range f[name] {
		packages := "all"
		if value = strings.TrimSpace(value); value != "" && !strings.HasPrefix(value, "-") {
			packages, value, _ = strings.Cut(value, "=")
		}
		if packages == "all" {
			args = nil
			pattern = ""
		} else {
			pattern = packages
		}
		args = append(args, splitQuoted(value)...)
	}
	return args, pattern
}

// linkerVariables returns the -X flags of -ldflags. Its other flags do not change what a program does, and some would
// break the module: -s strips the functions' names.
func (f flagValues) linkerVariables() (variables []string, err error) {
	args, pattern := f.toolFlags("ldflags")
	for i := 0; i < len(args); i++ {
		name, definition, joined := strings.Cut(args[i], "=")
		if name != "-X" && name != "--X" {
			continue
		}
		if !joined && i+1 < len(args) {
			i++
			definition = args[i]
		}
		variables = append(variables, "-X", quote(definition))
	}

	if len(variables) > 0 && pattern != "" {
		return nil, fmt.Errorf("the build cannot follow -ldflags with -X and the package pattern %s: "+
			"leave out the pattern", pattern)
	}
	return variables, nil
}

// checkCompilerFlags refuses -gcflags that change the meaning of the source. They apply to the packages on the other
// command's line, which the build does not know.
func (f flagValues) checkCompilerFlags() error {
	for _, value := range f["gcflags"] {
		args, _ := flagValues{"gcflags": {value}}.toolFlags("gcflags")
		i := slices.IndexFunc(args, func(arg string) bool {
			return arg == "-B" || strings.HasPrefix(arg, "-lang") || strings.Contains(arg, "loopvar")
		})
		if i >= 0 {
			return fmt.Errorf("the build cannot follow %s in -gcflags: leave it out", args[i])
		}
	}
	return nil
}

// splitQuoted splits a list of flags as the go command does: at spaces, except in a field that is quoted as a whole.
func splitQuoted(text string) (fields []string) {
	const spaces = " \t\r\n"
	for {
		if text = strings.TrimLeft(text, spaces); text == "" {
			return fields
		}

		// ends has the characters that end the field.
		ends := spaces
		if text[0] == '\'' || text[0] == '"' {
			ends = text[:1]
			text = text[1:]
		}
		end := strings.IndexAny(text, ends)
		if end < 0 {
			return append(fields, text)
		}
		fields = append(fields, text[:end])
		text = text[end+1:]
	}
}

// quote returns a field of splitQuoted in a form that the go command reads back.
func quote(field string) string {
	switch {
	case !strings.ContainsAny(field, " \t\r\n"):
		return field
	case strings.Contains(field, "'"):
		return `"` + field + `"`
	}
	return "'" + field + "'"
}
