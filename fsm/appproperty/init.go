package appproperty

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// Principals returns the principal, as text, that each canister gets on a new cluster. names must list all canisters:
// they are installed in the order of their names, and numbered from 1.
func Principals(names []string) map[string]string {
	principals := make(map[string]string, len(names))
	for i, name := range slices.Sorted(slices.Values(names)) {
		principals[name] = systemapi.PrincipalText(systemapi.Principal(uint64(i + 1)))
	}
	return principals
}

// ByModule assigns the values of a repeatable flag to modules. With several modules each value is NAME=VALUE. With one
// module the whole value belongs to it, since an argument may contain "=", and the last value wins. Modules without a
// value, or with an empty one, are not in the result.
func ByModule(values, modules []string) (map[string]string, error) {
	assigned := map[string]string{}
	for _, value := range values {
		if len(modules) == 1 {
			assigned[modules[0]] = value
			continue
		}
		name, rest, found := strings.Cut(value, "=")
		if !found || !slices.Contains(modules, name) {
			return nil, fmt.Errorf("invalid value %q: with several modules, want NAME=VALUE, where NAME is one of %s",
				value, strings.Join(modules, ", "))
		}
		if _, twice := assigned[name]; twice {
			return nil, fmt.Errorf("module %s has two values", name)
		}
		assigned[name] = rest
	}
	maps.DeleteFunc(assigned, func(_, value string) bool { return value == "" })
	return assigned, nil
}

var reference = regexp.MustCompile(`\$\{[^{}]*\}`)

// Expand replaces each ${NAME} in text by principals[NAME]. A reference to an unknown NAME is left as it is, and the
// first such reference is returned as unknown.
func Expand(text string, principals map[string]string) (expanded, unknown string) {
	expanded = reference.ReplaceAllStringFunc(text, func(ref string) string {
		if principal, known := principals[ref[2:len(ref)-1]]; known {
			return principal
		}
		unknown = cmp.Or(unknown, ref)
		return ref
	})
	return expanded, unknown
}

// Inits returns the text of each module's install argument, keyed by module name, given the values of the --init flag.
// It assigns values to modules with ByModule, and replaces ${NAME} with Expand. If there are several modules, an
// unknown NAME is an error. If there is only one, such a reference is left as it is.
func Inits(values, modules []string, principals map[string]string) (map[string]string, error) {
	args, err := ByModule(values, modules)
	if err != nil {
		return nil, err
	}
	for _, module := range modules {
		arg, given := args[module]
		if !given {
			continue
		}
		var unknown string
		if args[module], unknown = Expand(arg, principals); unknown != "" && len(modules) > 1 {
			return nil, fmt.Errorf("%q in the argument of %s names no canister: want one of %s",
				unknown, module, strings.Join(slices.Sorted(maps.Keys(principals)), ", "))
		}
	}
	return args, nil
}

// Variables returns the environment variables through which canisters find each other, as the icp tool sets them: for
// each canister, PUBLIC_CANISTER_ID:NAME holds its principal. It returns nil if there are more canisters than
// systemapi.MaxVariables.
func Variables(principals map[string]string) (variables []systemapi.Variable) {
	if len(principals) > systemapi.MaxVariables {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(principals)) {
		variables = append(variables, systemapi.Variable{Name: "PUBLIC_CANISTER_ID:" + name, Value: principals[name]})
	}
	return variables
}
