package cli

import (
	"io"

	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// escaped wraps the streams so that terminal control codes are escaped. All output is filtered, because text from
// canisters, files and replicas reaches it in many places. That includes pipes, which often end at a terminal.
func escaped(s Streams) Streams {
	return Streams{s.In, &textfile.Writer{Raw: s.Out}, &textfile.Writer{Raw: s.Err}}
}

// Unescaped returns the writer underneath the control-code filter, for binary data and the program's own escape codes.
func Unescaped(w io.Writer) io.Writer {
	if filter, ok := w.(*textfile.Writer); ok {
		return filter.Raw
	}
	return w
}

// Escape escapes unprintable characters, except those in keep. Unlike the output filter, it can also escape line
// breaks.
var Escape = textfile.Escape
