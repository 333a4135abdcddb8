// Package upgrade finds in a program's source what would fail an upgrade, lose data in it, or change the data's
// meaning. An upgrade saves the state, calls the new version's New, and loads the saved fields into the result. This
// package runs in the build. It warns the user, and describes the source to package guest/state, which decides inside
// the module. docs/reference/go-upgrades.md has the rules for users.
//
//	comments ─▶ Directives ─▶ Resolve ─┐
//	                 Source, Program ──┴─▶ CheckState ─▶ Finish ─▶ Findings
//	                                           └───────────┴─▶ Source.Report
//
//	Directives   what may be dropped, the version, migrations     drop.go, version.go, migrate.go
//	CheckState   fields that cannot be saved                      state.go, postinit.go, texthook.go, dynamic.go
//	             functions that are saved by their names          function.go
//	             renamed fields: in hooks, and in JSON            rename.go, rename_hook.go, rename_json.go
//	             package variables, and those filled lazily       variable.go, watch.go, lazy.go
//	             losses that memory does not show                 hazard.go
//	             hashes of code, and random values from New       digest.go, random.go
//	             numbers of constants, and sort orders            enum.go, meaning.go
//	             settings, and constants in plain integers        setting.go, plainfield.go
//	             functions that sort or search fields             sorting.go, search.go, sorter.go
//	             slices that are not kept sorted                  unsorted.go, insertion_order.go
//	             the saved fields, for readers of the module      retention.go
//	Finish       variables and goroutines of libraries            library.go, unread.go, goroutine.go
//	             metrics, which may start again                   metrics.go
//
// # Terms
//
//   - Initialization is the code that an upgrade runs again: the initializers of variables, init functions, and New.
//   - Post-init code may run after initialization, as methods and migrations do.
//   - A watched variable is a package variable whose change fails an upgrade, since the upgrade would reset it.
//   - A label is the name of a field as TYPE.FIELD, such as "Job.state".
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
