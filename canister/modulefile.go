package canister

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// ReadModule returns the Wasm binary for the contents of a module file: binary or text, optionally gzipped. The
// parameter most limits the decompressed size, in bytes. Text may use any encoding that package textfile supports.
func ReadModule(file []byte, most int) ([]byte, error) {
	file, err := program.Gunzip(file, most)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(file, []byte("\x00asm")) {
		return file, nil
	}
	text, err := textfile.Decode(file)
	switch {
	case err != nil && bytes.IndexByte(file, 0) < 0:
		return nil, err
	case err != nil || bytes.IndexByte(text, 0) >= 0:
		return nil, fmt.Errorf("the file is neither a WebAssembly binary nor text: it begins with % x", file[:min(len(file), 8)])
	case len(bytes.TrimSpace(text)) == 0:
		return nil, errors.New("the file is empty")
	}
	wasm, err := ParseWAT(text)
	if err != nil {
		return nil, textError(err)
	}
	return wasm, nil
}

// textError condenses the parser's multi-line diagnostic into one sentence.
func textError(err error) error {
	lines := strings.Split(err.Error(), "\n")
	what := strings.TrimSpace(lines[0][strings.LastIndex(lines[0], ": ")+1:])
	for _, line := range lines[1:] {
		if _, place, found := strings.Cut(line, "--> "); found {
			if at := strings.Split(place, ":"); len(at) >= 3 {
				return fmt.Errorf("WebAssembly text, line %s, column %s: %s", at[len(at)-2], at[len(at)-1], what)
			}
		}
	}
	return fmt.Errorf("WebAssembly text: %s", what)
}
