package application

import (
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
)

// argument encodes argument text in the same way as `cluster call`. If described is set, the module has a Candid
// interface and text must be Candid of the given types, or JSON for a Go package. Otherwise CandidOrText decides.
func argument(m *workload.Module, text string, types []*candid.Type, described bool) ([]byte, error) {
	if !described {
		return CandidOrText(text)
	}
	text, err := StripBOM(text)
	if err != nil {
		return nil, err
	}
	if m.IsGoPackage() && !candid.IsText(text) {
		return candidjson.Encode(text, types)
	}
	return candid.Encode(text, types)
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
	var types []*candid.Type
	if m.Interface != nil {
		types = append([]*candid.Type{}, m.Interface.Init...)
	}
	return argument(m, text, types, m.Interface != nil)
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
