package image

import (
	"cmp"
	"strings"
)

// Aliases returns further Kinds for a difference in a store: the internals that hold the same data. Directives in
// users' source name those.
func (d Difference) Aliases() []string {
	value := cmp.Or(d.Before, d.After)
	switch {
	case !d.Stored || value == nil:
	case value.owner == "buntdb.dbItem": // a row that one side lacks
		return []string{d.Kind + ".key"}
	case strings.HasSuffix(d.Kind, "[*].rowid"): // of FTS3 or FTS4, and of FTS5
		content := strings.TrimSuffix(d.Kind, "[*].rowid") + "_content[*]"
		return []string{content + ".docid", content + ".id"}
	}
	return nil
}
