package client

import "embed"

// Source has the files of this package and of package exactjson, which Lockstep copies into the user's module and into
// each program that it builds. A copy lacks this file.
//
//go:embed *.go exactjson/*.go
var Source embed.FS
