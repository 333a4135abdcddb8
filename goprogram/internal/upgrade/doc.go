// Package upgrade finds in a program's source what would fail an upgrade, lose data in it, or change the data's
// meaning. It warns the user, and describes the source to package guest/state, which decides inside the module.
// docs/reference/go-upgrades.md has the rules for users.
//
//	comments ─▶ Directives ─▶ Resolve ─┐
//	                 Source, Program ──┴─▶ CheckState ─▶ Finish ─▶ Findings
//	                                           └───────────┴─▶ Source.Report
//
//	Directives   what may be dropped, the version, migrations     drop.go, version.go, migrate.go
//	CheckState   fields that cannot be saved                      state.go, later.go, texthook.go, dynamic.go
//	             functions that are saved by their names          function.go
//	             renamed fields: in hooks, and in JSON            rename.go, rename_hook.go, rename_json.go
//	             package variables, and those filled lazily       variable.go, watch.go, lazy.go
//	             losses that memory does not show                 hazard.go
//	             hashes of code, and random values from New       digest.go, random.go
//	             numbers of constants, and sort orders            numbering.go, meaning.go
//	             settings, and constants in plain integers        setting.go, plainfield.go
//	             functions that sort fields                       sorting.go, sorter.go
//	             slices that are not kept sorted                  unsorted.go, arrival.go
//	Finish       variables and goroutines of libraries            library.go, unread.go, goroutine.go
//	             metrics, which may start again                   metrics.go
//
// # Invariants
//
//   - Only a mistake in a directive or tag is a refusal. All else is a warning: the upgrade decides by the values.
//   - The same source and toolchain give the same findings, in any directory. They become part of the module's bytes.
//   - Saved states hold the names (name.go) and hashes (digest.go). A change to either affects the upgrades of modules
//     that earlier releases have built.
//
// The package generates no code, runs no commands and starts no goroutines. It reads files only through its Source.
package upgrade
