// Package gitrev extracts a revision of the user's git repository, so that an older version of a package can be built.
//
//	git ls-tree ─▶ files, with those of submodules ─▶ paths in go.mod, go.work and links are relocated
//	                                                        ╰─▶ git cat-file ─▶ the user's cache, or a temporary folder
//
// # Invariants
//
//   - Git only reads. No file of the repository changes, nothing is fetched, and no hook or filter runs. Files
//     are as they were committed, whatever .gitattributes says.
//   - A path that led into the repository leads into the extracted tree, also if it is absolute. Otherwise the old
//     version would be built from new code. A path that led outside still leads there.
//   - With a cache, equal trees have the same path, so that builds and recordings of them are cached too.
//
// The package starts goroutines only through os/exec.
package gitrev
