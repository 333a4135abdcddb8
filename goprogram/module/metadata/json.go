package metadata

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// GoValuesMetadata names the metadata that lists the methods which expect Go values in an interface. JSON cannot make
// those, so generated calls leave them out.
const GoValuesMetadata = program.GoMetadata + ":go-values"

// JSONLine follows InterfaceHeader in the interface of a module that takes calls in JSON.
const JSONLine = "// Its methods also take JSON.\n"

// TakesJSON reports whether did is the interface of such a module. Those of releases up to 0.5 take only Candid.
func TakesJSON(did string) bool { return strings.HasPrefix(did, InterfaceHeader+JSONLine) }

// NewJSONLine follows JSONLine if the module must read the argument of New itself. Without it, New takes only values
// that JSON and Candid give alike, or an earlier release has built the module.
const NewJSONLine = "// So does New.\n"

// NewTakesJSON reports whether did has NewJSONLine.
func NewTakesJSON(did string) bool {
	return strings.HasPrefix(did, InterfaceHeader+JSONLine+NewJSONLine)
}

// ExamplesExport is a query of such a module that is in no interface. Its argument is a JSON array with the names of
// each method's parameters, in the order of the methods' exported names. Its result has valid arguments for each.
const ExamplesExport = "__lockstep_examples"

// InspectExport is another such query. Its argument is a codec.Inspection. Releases up to 0.7 lack it.
const InspectExport = "__lockstep_inspect"

// isReserved reports whether the build has added an export for Lockstep's own use.
func isReserved(export string) bool { return strings.HasPrefix(export, "__lockstep_") }

// OwnMethods returns a module's exports without the reserved ones, sorted. A codec.Inspection has an index of this
// list. The interface cannot stand in for it, since the user may give a partial one.
func OwnMethods(exports ...[]string) []string {
	all := slices.DeleteFunc(slices.Concat(exports...), isReserved)
	slices.Sort(all)
	return all
}
