package rename

import (
	"strconv"
	"strings"
)

// InArgument is a field that has got data from a former name in New's stored argument.
type InArgument struct {
	Former, Current string
	// Place identifies the former name's position in the argument, since several structs may have that name.
	Place uint64
}

// String returns the form that a saved state has.
func (r InArgument) String() string {
	return r.Former + " " + r.Current + " " + strconv.FormatUint(r.Place, 16)
}

// ParseInArgument reads what String has returned.
func ParseInArgument(text string) (r InArgument) {
	var place string
	r.Former, text, _ = strings.Cut(text, " ")
	r.Current, place, _ = strings.Cut(text, " ")
	r.Place, _ = strconv.ParseUint(place, 16, 64)
	return r
}
