package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var unknownFlag = regexp.MustCompile(`^unknown flag: --(\S+)$`)

// FlagError returns a usage error for err. For an unknown flag, it suggests a flag with a similar name.
func FlagError(c *cobra.Command, err error) error {
	found := unknownFlag.FindStringSubmatch(err.Error())
	if found == nil {
		return UsageError(c, err)
	}
	nearest, least := "", 1+len(found[1])/5 // the largest edit distance to suggest
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if slips := distance(found[1], f.Name); !f.Hidden && slips <= least {
			nearest, least = f.Name, slips-1
		}
	})
	if nearest != "" {
		err = fmt.Errorf("%w: did you mean --%s?", err, nearest)
	}
	return UsageError(c, err)
}

// mistypedCommand returns an error that suggests a subcommand similar to word, or nil if there is none.
func mistypedCommand(c *cobra.Command, word string) error {
	c.SuggestionsMinimumDistance = 2
	if meant := c.SuggestionsFor(word); len(meant) > 0 {
		return UsageError(c, fmt.Errorf("unknown command %q: did you mean %s %s?", word, c.CommandPath(), meant[0]))
	}
	return nil
}

// distance returns the edit distance from a to b, counting insertions, deletions, substitutions and adjacent swaps.
func distance(a, b string) int {
	rows := [3][]int{make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)}
	for j := range rows[1] {
		rows[1][j] = j
	}
	for i := range len(a) {
		before, above, row := rows[0], rows[1], rows[2]
		row[0] = i + 1
		for j := range len(b) {
			changed := above[j]
			if a[i] != b[j] {
				changed++
			}
			row[j+1] = min(above[j+1]+1, row[j]+1, changed)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		rows = [3][]int{above, row, before}
	}
	return rows[1][len(b)]
}

// MissingFlags returns a usage error that lists the named flags that are unset or empty, or nil if there are none.
func MissingFlags(c *cobra.Command, names ...string) error {
	var absent []string
	for _, name := range names {
		if f := c.Flags().Lookup(name); !f.Changed || f.Value.String() == "" {
			absent = append(absent, "--"+name)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	return UsageError(c, fmt.Errorf("missing: %s", strings.Join(absent, ", ")))
}
