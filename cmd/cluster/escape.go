package main

import (
	"io"

	"github.com/lockstep-raft/lockstep/internal/plaintext"
)

// escaped returns streams on which escape codes stay text. Texts of canisters, files and replicas reach the output in
// many places, so all of it is filtered. That includes pipes, which often end at a terminal.
func escaped(s streams) streams {
	return streams{s.in, &plaintext.Writer{Raw: s.out}, &plaintext.Writer{Raw: s.err}}
}

// unescaped returns the writer behind that filter, for binary data and the program's own escape codes.
func unescaped(w io.Writer) io.Writer {
	if filter, ok := w.(*plaintext.Writer); ok {
		return filter.Raw
	}
	return w
}

// escapeSigns escapes unprintable characters, except those in keep. Unlike the filter it can keep a text on one line.
var escapeSigns = plaintext.Escape
