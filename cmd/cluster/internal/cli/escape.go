package cli

import (
	"io"

	"github.com/lockstep-raft/lockstep/internal/plaintext"
)

// escaped returns streams on which escape codes stay text. Texts of canisters, files and replicas reach the output in
// many places, so all of it is filtered. That includes pipes, which often end at a terminal.
func escaped(s Streams) Streams {
	return Streams{s.In, &plaintext.Writer{Raw: s.Out}, &plaintext.Writer{Raw: s.Err}}
}

// Unescaped returns the writer behind that filter, for binary data and the program's own escape codes.
func Unescaped(w io.Writer) io.Writer {
	if filter, ok := w.(*plaintext.Writer); ok {
		return filter.Raw
	}
	return w
}

// Escape escapes unprintable characters, except those in keep. Unlike the filter it can keep a text on one line.
var Escape = plaintext.Escape
