package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// looksLikeRenameTag matches a tag that is meant to rename its field, as lockstep:"was=Attempts" does, even if it is
// malformed.
var looksLikeRenameTag = regexp.MustCompile(`(?i)\blockstep:\s*"?([^"]*[, ])?was\b`)

// checkRenames handles the tags that give a field's former names, under which an upgrade looks for its saved data. It
// refuses the tags that cannot work, and adds the others to the findings.
func (a *Analysis) checkRenames(d *digester) {
	former := map[*types.Var][]string{}
	for node := range gosource.Nodes[*ast.StructType](a.Files...) {
		s, _ := a.Info.TypeOf(node).(*types.Struct)
		claims := map[string]*types.Var{} // the field that has listed each former name
		for i := 0; s != nil && i < s.NumFields(); i++ {
			f, names := s.Field(i), a.formerNames(s, i, claims)
			if names == nil {
				continue
			}

			former[f] = names
			for _, name := range names {
				a.found.Renames = append(a.found.Renames, metadata.Rename{Former: name, Current: f.Name()})
			}
		}
	}

	if len(former) > 0 {
		a.describeRenames(d, former)
		a.checkJSONNames(former)
	}
}

// formerNames returns the names in the tag of the i-th field of s, and adds them to claims. It returns nil if there are
// none, or if it has refused the tag.
func (a *Analysis) formerNames(s *types.Struct, i int, claims map[string]*types.Var) []string {
	f, names := s.Field(i), rename.Former(reflect.StructTag(s.Tag(i)))
	if names == nil && !looksLikeRenameTag.MatchString(s.Tag(i)) {
		return nil
	}

	isInvalid := func(name string) bool { return !token.IsIdentifier(name) || name == "_" }
	if names == nil || slices.ContainsFunc(names, isInvalid) || isInvalid(f.Name()) {
		a.refuse(f.Pos(), "invalid tag of the field %s: want %s, with the names that it had in Go", f.Name(),
			rename.Tag("Old", "Older"))
		return nil
	}

	for _, name := range names {
		stillHas := slices.ContainsFunc(gotypes.Fields(s), func(other *types.Var) bool { return other.Name() == name })
		switch other := claims[name]; {
		case stillHas:
			a.refuse(f.Pos(), "the tag says that the field %s was %s, but the struct still has a field %[2]s: remove "+
				"the name from the tag or, to move data between the two, write a migration", f.Name(), name)
			return nil
		case other != nil && other != f:
			a.refuse(f.Pos(), "the tags say that both %s and %s were %s: keep it in one tag or, to copy the data, "+
				"write a migration", other.Name(), f.Name(), name)
			return nil
		}
		claims[name] = f
	}
	return names
}
