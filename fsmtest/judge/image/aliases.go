package image

import (
	"cmp"
	"strings"
)

// Aliases returns other spellings of d.Kind for a difference in a database. They name the library's internals that hold
// the same data, such as the shadow table of an SQLite full-text index. A directive in a user's source may use such a
// spelling, and must still match.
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
