package rename

import (
	"reflect"
	"strings"
)

const prefix = "was="

// Former returns the names that a field's tag lists, or nil. Each may repeat the prefix, as in was=A,was=B. The build
// checks that they are identifiers.
func Former(tag reflect.StructTag) []string {
	value := tag.Get("lockstep")
	if !strings.HasPrefix(value, prefix) {
		return nil
	}

	names := strings.Split(value, ",")
	for i, name := range names {
		names[i] = strings.TrimPrefix(strings.TrimSpace(name), prefix)
	}
	return names
}

// Tag returns the tag that lists the names, with its back quotes.
func Tag(names ...string) string {
	return "`lockstep:\"" + prefix + strings.Join(names, ",") + "\"`"
}
