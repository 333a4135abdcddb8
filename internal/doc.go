// Package internal embeds the source of package guest, which the builder copies into each module.
//
// The directive go:embed reaches only downwards. In package guest it would link that package's runtime hooks into
// every program that builds a module.
package internal

import "embed"

// Guest has the folder guest, with its subpackages and their tests.
//
//go:embed guest/*.go guest/*/*.go
var Guest embed.FS
