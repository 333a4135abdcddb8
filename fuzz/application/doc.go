// Package application loads the user's application for the commands that run it: run, up, chaos, drill, fuzz and bench.
//
// A Spec holds the flags. An App reads the files that they name, in three steps that all commands share: the modules,
// from files or from a stored state; their interfaces and limits; and the calls or the workload. App.Open,
// App.OpenRun, App.OpenFuzz and App.OpenInstall add what their commands need.
//
// Errors name the flag that is wrong. The package knows nothing else of the command line.
package application
