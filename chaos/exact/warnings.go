//go:build linux && amd64

package exact

import "slices"

// warnings are the reasons for which another run of the same seed may differ, in the order in which they came up.
type warnings struct {
	texts []string
	count int
}

func (d *warnings) add(text string) {
	d.count++
	if !slices.Contains(d.texts, text) {
		d.texts = append(d.texts, text)
	}
}
