// Package goprogram turns a Go package into a module, and reads such modules.
//
//	gosource ──▶ gobuild ──▶ a module, with guest inside ──▶ module
//
// Package gosource is the one model of the user's source, and gobuild builds the module and its client. The packages
// below module read a built program's calls and state. They need no source, so a replica can use them. Package library
// is the one table of the libraries that Lockstep knows.
//
// This package only embeds and reads the source that is copied into the user's builds. The directive go:embed reaches
// only downwards, and in package guest it would link that package's runtime hooks into every program that builds a
// module.
package goprogram

import "embed"

// Copied has the folders guest and library, with their subpackages and tests.
//
//go:embed guest/*.go guest/*/*.go library/*.go
var Copied embed.FS
