package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// ReadLimited reads a file, or standard input for "-", that must not be longer than a bound.
func ReadLimited(c *cobra.Command, path string, most int64) ([]byte, error) {
	in := c.InOrStdin()
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, most+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s is larger than %d bytes, which is the most that is possible", path, most)
	}
	return data, nil
}

// CandidOrText is the argument of a canister without an interface: a text such as (5, "x") in Candid if it can be read as that.
func CandidOrText(text string) ([]byte, error) {
	text, err := StripBOM(text)
	if err != nil {
		return nil, err
	}
	if candid.IsText(text) {
		if arg, err := candid.Encode(text, nil); err == nil {
			return arg, nil
		}
	}
	return []byte(text), nil
}

// StripBOM gives a word of the command line without the byte-order mark that "$(cat FILE)" brings along. Text in UTF-16 cannot be mended: shells
// leave its zeros out.
func StripBOM(text string) (string, error) {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return "", errors.New("comes from a file in UTF-16: save it as UTF-8")
	}
	return strings.TrimPrefix(text, "\ufeff"), nil
}
