package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// QuoteArg quotes a word for the shell, if necessary.
func QuoteArg(word string) string {
	if !utf8.ValidString(word) || Escape(word, "\n\t") != word {
		return quoteBytes(word)
	}
	if word != "" && !strings.ContainsAny(word, " \t\n'\"()$`\\;&|<>*?[]{}!#~") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// quoteBytes returns word in the shell's $'...' form. Raw control codes would be escaped on their way to the terminal,
// and the shell would then read another word.
func quoteBytes(word string) string {
	out := []byte("$'")
	for _, b := range []byte(word) {
		switch {
		case b == '\'' || b == '\\':
			out = append(out, '\\', b)
		case b < ' ' || b > '~':
			out = fmt.Appendf(out, `\%03o`, b)
		default:
			out = append(out, b)
		}
	}
	return string(out) + "'"
}

func PrintJSON(c *cobra.Command, v any) error { return json.NewEncoder(c.OutOrStdout()).Encode(v) }

// WriteIndentedJSON writes v as JSON for people to read.
func WriteIndentedJSON(w io.Writer, v any) error {
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(v)
}

func OrDash(s string) string { return cmp.Or(s, "-") }

// BytesText formats a size in human-readable units.
func BytesText(n uint64) string {
	switch {
	case n >= 10<<30:
		return fmt.Sprintf("%d GiB", n>>30)
	case n >= 10<<20:
		return fmt.Sprintf("%d MiB", n>>20)
	case n >= 10<<10:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}
