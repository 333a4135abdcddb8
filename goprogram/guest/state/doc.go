// Package state saves the state of a Go package before an upgrade, and loads it into the next version's types. It runs
// inside the module, so it uses only the standard library. It assumes a little-endian machine.
//
//	Save: types ──▶ shapes;  pointers and slices ──▶ spans ──merge overlaps──▶ blocks ──▶ bytes
//	Load: saved shapes × new shapes ──▶ conversions;  a reference ──▶ its block, allocated once ──▶ an address in it
//
// A span is the memory that one pointer or slice covers, up to its capacity. A block is a union of overlapping spans,
// saved once as an array. That keeps shared pointers, interior pointers and shared backing arrays.
//
// # What is not saved
//
// A state also depends on package variables, on closures, and on the identity of the objects that those refer to. Each
// instance of a module builds these anew. So a [Baseline] records a graph of all objects that exist when New has
// returned, with a hash of those that a variable or closure reaches:
//
//	Save: a saved block that is a node ──▶ its path;  a function or channel that New made (a preset) ──▶ its path
//	      another top-level function ──▶ its name (function_unsafe.go)
//	      a node that has changed, and is not saved in place ──▶ a loss
//	Load: a path ──▶ the node of the new version's graph, which is filled in place or stands for the preset
//
// # Migrations
//
// If the saved state has another version than the program, Load fills the migrations' structs in a second pass
// (migrate_unsafe.go, nested_unsafe.go). In those, a stand-in takes the place of each preset. Then:
//
//	count each field's values ──▶ nested migrations, parts first ──▶ the state's own ──▶ count again, test the orders
//
// A value in a map, interface or channel is migrated in a buffer, and stored afterwards (schedule_unsafe.go). The
// counts show the fields that a migration has left empty (emptied_unsafe.go, counter_unsafe.go).
//
// # Renames
//
// A saved field is loaded into the field that has its name, or lists it in a tag (rename.go). Paths are hashes of
// names, so Load follows them under the saved ones (rename_path.go). A hook knows no tags, and is refused
// (rename_hook_unsafe.go).
//
// # Edits
//
// The annex has the old version's [Meaning], and says which containers were in order. If the new Meaning differs, Load
// walks the loaded values, and refuses those of renumbered constants and the containers that have lost their order. It
// looks again after a migration. What the values cannot show becomes a warning (edits_unsafe.go).
//
// # Format, version 3
//
// Numbers are unsigned varints, and a text is a length and its bytes. A list begins with its length. Version 1 lacks
// the parts marked with *. Version 3 adds markers to the ties (container_unsafe.go). A state without markers is
// written as version 2.
//
//	magic, version  "lockstep-go-state\n", 2 or 3
//	argument        text: the argument of New
//	clock, origin*  8 bytes each; see Header
//	shapes          list of class, name, size, length, private, key+1, elem+1,
//	                list of (name, offset, shape, replaceable*); the first is the pointer to the state
//	spans           list of block, byte offset in the block
//	blocks          list of shape, elements, static, stored elements, text with their values; the others are zero
//	maps            list of entries, text with their keys and values; or a channel
//	nonzero fields  list of text: the fields to which New gave data, as TYPE.FIELD
//	losses          list of kind, text with a name, text with a detail
//	ties*           see ties.append
//	root            a value of the first shape
//
// The constants of type class describe the values.
//
// # Invariants
//
//   - After Load, the program behaves as the saved one would, or Load returns an error that names a field or variable.
//   - A module that reads only version 2 loads such a state rightly, or refuses it. What it need not know is in the
//     annex, and what it must not ignore is a loss.
//   - Save refuses as little as it can, since only the next version can be corrected: Load reports a locked mutex, a
//     value that could not be saved, and a package variable that has changed.
//   - The depth of recursion depends on the types only, and on values in interfaces: in the state, up to maxNesting.
//   - Whatever the input, Load stores a pointer only to memory of the pointer's type.
//   - A settled Baseline keeps no object of the program alive.
//
// The package starts no goroutines, and must be used by one at a time.
package state
