//go:build linux && amd64

package exact

import "slices"

// warnings are the reasons for which another run of the same seed may differ, in the order in which they came up.
type warnings struct {
	// texts has each reason once. Run.Doubts returns it.
	texts []string
}

func (w *warnings) add(text string) {
	if !slices.Contains(w.texts, text) {
		w.texts = append(w.texts, text)
	}
}
