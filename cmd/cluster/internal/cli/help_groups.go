package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// HelpWidth is the maximum width of help, in columns. Flag descriptions are wrapped to it; other texts are written to
// fit.
const HelpWidth = 100

// Keys of a command's Annotations. They hold the parts of its description and examples that a user of a Go package does
// not need, and that the help therefore shows last.
const (
	OtherLanguagesLong    = "other-languages-long"
	OtherLanguagesExample = "other-languages-example"
)

// OtherLanguagesTitle is the heading of the last section of a help text.
const OtherLanguagesTitle = "Other languages and the Internet Computer:"

// otherLanguagesFlags are listed in that section by every command that has them. A Go package brings its own interface
// and upgrade hooks, makes no calls, and cannot see its caller.
var otherLanguagesFlags = []string{"allow-origin", "allow-outcall", "base64", "caller", "candid", "did", "hex", "lang",
	"outcalls", "self-calls", "signed", "skip-pre-upgrade", "text", "wasm-memory"}

// flagTitleKey is the annotation that holds the heading of a flag's group.
const flagTitleKey = "help-title"

// GroupFlag makes the help list a flag under its own heading, after the common flags. A flag for other languages stays
// in their section.
func GroupFlag(c *cobra.Command, name, title string) {
	if err := c.Flags().SetAnnotation(name, flagTitleKey, []string{title}); err != nil {
		panic(err)
	}
}

// GroupHelp makes the help of root and its subcommands list flags in groups, with other languages last.
func GroupHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), ".LocalFlags.FlagUsages", "groupedFlags .", 1))
}

// Cobra's template functions are global, and tests create root commands concurrently.
func init() { cobra.AddTemplateFunc("groupedFlags", groupedFlags) }

// groupedFlags returns the help of c that follows the heading "Flags:".
func groupedFlags(c *cobra.Command) string {
	usages := flagUsagesByTitle(c)
	paragraphs := []string{usages[""]}
	for _, title := range slices.Sorted(maps.Keys(usages)) {
		if title != "" && title != OtherLanguagesTitle {
			paragraphs = append(paragraphs, title+"\n"+usages[title])
		}
	}

	other := joinParagraphs(c.Annotations[OtherLanguagesLong], c.Annotations[OtherLanguagesExample],
		usages[OtherLanguagesTitle])
	if other != "" {
		paragraphs = append(paragraphs, OtherLanguagesTitle+"\n"+other)
	}
	return joinParagraphs(paragraphs...)
}

// flagUsagesByTitle returns the formatted flags of each group. The common flags have the empty title.
func flagUsagesByTitle(c *cobra.Command) map[string]string {
	groups := map[string]*pflag.FlagSet{}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		title := cmp.Or(f.Annotations[flagTitleKey]...)
		if slices.Contains(otherLanguagesFlags, f.Name) {
			title = OtherLanguagesTitle
		}
		if groups[title] == nil {
			groups[title] = &pflag.FlagSet{} // keeps the order of c
		}
		groups[title].AddFlag(f)
	})

	usages := map[string]string{}
	for title, flags := range groups {
		usages[title] = FlagUsages(flags)
	}
	return usages
}

// FlagUsages returns the lines of help for flags, without a final newline. A switch appears as its bare name: pflag
// would append "[=true|false]" to each, which takes that much room from every description.
func FlagUsages(flags *pflag.FlagSet) string {
	shown := &pflag.FlagSet{SortFlags: flags.SortFlags}
	flags.VisitAll(func(f *pflag.Flag) {
		copied := *f
		if f.Value.Type() == "bool" {
			copied.Value = bareSwitch{f.Value}
		}
		shown.AddFlag(&copied)
	})
	return strings.TrimRight(shown.FlagUsagesWrapped(HelpWidth), "\n")
}

// bareSwitch hides the method IsBoolFlag of a value, for which pflag prints that suffix.
type bareSwitch struct{ pflag.Value }

// InlineOtherLanguages appends the texts for other languages to the description and examples of c and its subcommands.
// Cobra's generator of manual pages reads only those.
func InlineOtherLanguages(c *cobra.Command) {
	if long := c.Annotations[OtherLanguagesLong]; long != "" {
		c.Long = joinParagraphs(c.Long, OtherLanguagesTitle, long)
	}
	c.Example = joinParagraphs(c.Example, c.Annotations[OtherLanguagesExample])
	for _, sub := range c.Commands() {
		InlineOtherLanguages(sub)
	}
}

func joinParagraphs(paragraphs ...string) string {
	return strings.Join(slices.DeleteFunc(paragraphs, func(p string) bool { return p == "" }), "\n\n")
}
