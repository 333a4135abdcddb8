package application

import (
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
)

// argument encodes argument text in the same way as `cluster call`. If described is set, the module has a Candid
// interface and text must be Candid of the given types, or JSON for a Go package, which fromJSON encodes. Otherwise
// CandidOrText decides.
func argument(m *workload.Module, text string, described *candid.Method,
	fromJSON func(text string) ([]byte, error)) ([]byte, error) {
	if described == nil {
		return CandidOrText(text)
	}
	text, err := StripBOM(text)
	if err != nil {
		return nil, err
	}
	if m.IsGoPackage() && !candid.IsText(text) {
		return fromJSON(text)
	}
	return candid.Encode(text, append([]*candid.Type{}, described.Args...))
}

// givesJSON reports whether a module may get arguments in JSON although none of its calls would be generated so.
func (s *Spec) givesJSON() bool {
	// A call is compound if its argument is JSON with more than scalars. Candid begins with a parenthesis.
	isCompound := func(call string) bool {
		at := strings.IndexAny(call, "([{")
		return at >= 0 && call[at] != '(' && !candidjson.HasOnlyScalars(call[at:])
	}

	// An upgrade passes on the argument of an earlier version's New.
	inheritsArgument := s.Data != "" || (len(s.UpgradeFrom) > 0 && len(s.Inits) > 0)
	return inheritsArgument || s.Workload != "" || slices.ContainsFunc(slices.Concat(s.Calls, s.Queries), isCompound)
}

// unnamedInits returns the values of --init. With one module, it removes the NAME= of those that cannot be meant as
// plain text: the module has an interface, or Candid follows.
func unnamedInits(values []string, modules []workload.Module) []string {
	if len(modules) != 1 {
		return values
	}
	values = slices.Clone(values)
	for i, value := range values {
		rest, named := strings.CutPrefix(value, modules[0].Name+"=")
		if named && (modules[0].Interface != nil || candid.IsText(rest)) {
			values[i] = rest
		}
	}
	return values
}

// initArgument encodes the argument of an installation.
func initArgument(m *workload.Module, text string) ([]byte, error) {
	var described *candid.Method
	if m.Interface != nil {
		described = &candid.Method{Args: m.Interface.Init}
	}
	return argument(m, text, described, m.InitArgument)
}

// CandidOrText encodes the argument for a canister without an interface: as Candid if the text parses as Candid, such
// as (5, "x"), and as plain text otherwise.
func CandidOrText(text string) ([]byte, error) {
	text, err := StripBOM(text)
	if err != nil {
		return nil, err
	}
	if candid.IsText(text) {
		if arg, err := candid.Encode(text, nil); err == nil {
			return arg, nil
		}
	}
	return []byte(text), nil
}

// StripBOM removes the byte-order mark that "$(cat FILE)" can leave in an argument. It rejects UTF-16, which cannot be
// recovered because shells drop its zero bytes.
func StripBOM(text string) (string, error) {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return "", errors.New("comes from a file in UTF-16: save it as UTF-8")
	}
	return strings.TrimPrefix(text, "\ufeff"), nil
}
