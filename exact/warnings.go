//go:build linux && amd64

package exact

import "slices"

// doubts are the reasons for which another run of the same seed may differ, in the order in which they came up.
type doubts struct {
	texts []string
	count int
}

func (d *doubts) add(text string) {
	d.count++
	if !slices.Contains(d.texts, text) {
		d.texts = append(d.texts, text)
	}
}
