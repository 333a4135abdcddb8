package ddmin

import "embed"

// Copied has the source that the native search compiles into the user's test binary.
//
//go:embed ddmin.go doc.go
var Copied embed.FS
