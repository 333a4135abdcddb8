// Package drillcmd implements "cluster drill" and its subcommands, and writes their reports (report.go). Package drill
// runs the rehearsals.
package drillcmd
