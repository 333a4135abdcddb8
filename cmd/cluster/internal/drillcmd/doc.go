// Package drillcmd implements "cluster drill" and its subcommands. Package drill runs the rehearsals.
package drillcmd
