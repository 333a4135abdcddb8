package goterms

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/appproperty"
)

// Text converts a text of Lockstep's: locks.invariant_one_holder becomes locks.InvariantOneHolder. It leaves
// quotations and paths as they are, since those are the user's.
func (t Terms) Text(text string) string { return t.convert(text, true) }

// ForScripts is like Text, but keeps the names of properties, which scripts look for in a verdict.
func (t Terms) ForScripts(text string) string { return t.convert(text, false) }

// Prose converts a text that has nothing of the user's in it, such as a heading.
func (t Terms) Prose(text string) string {
	if len(t) == 0 {
		return text
	}
	return programWords.Replace(text)
}

// trapHead and exportFrame match the names of a module's exports in the log line of a trap.
var (
	trapHead    = regexp.MustCompile(`^trapped in canister_(?:(?:update|query)[_ ])?([^\s:]+): (?:canister trapped: )?`)
	exportFrame = regexp.MustCompile(`\n\s*at canister_.*`)
)

// IsTrapLine reports whether a program's log line is a replica's report of a trap.
func IsTrapLine(line string) bool { return trapHead.MatchString(line) }

// TrapLine converts such a line of the named program, if that is a Go package.
func (t Terms) TrapLine(name, line string) string {
	head := trapHead.FindStringSubmatch(line)
	if head == nil || !t.IsGo(name) {
		return line
	}
	return "trapped in " + t[name].Method(head[1]) + ": " + exportFrame.ReplaceAllString(line[len(head[0]):], "")
}

var programWords = strings.NewReplacer("canister", "program", "Canister", "Program")

// phrases are the ways in which Lockstep's texts mention a canister without its name. The bare word is not replaced,
// since a program's own error may contain it.
var phrases = strings.NewReplacer(
	"there is no canister", "there is no program",
	"there is a canister", "there is a program",
	"the canister has no", "the program has no",
	"the canister did not reply", "the program did not reply",
	"the canister less fuel", "the program less fuel",
	"upgrade the canister", "upgrade the program",
	"names the canisters", "names the programs",
	"the canisters' properties", "the programs' properties",
	"your canisters", "your programs",
	"its canisters", "its programs",
	"no canister exports", "no program exports",
	"no canister answered", "no program answered",
	"no running canister", "no running program",
	"a canister was not running", "a program was not running",
	", canisters: ", ", programs: ",
	"canister trapped: ", "",
	"invalid argument: not Candid: it does not begin with DIDL", "invalid argument",
	", from its Candid interface if it has one", "",
)

var (
	// encodedArgument matches the dump of a message's argument. The lists of calls show it decoded.
	encodedArgument = regexp.MustCompile(`( bytes of argument): "DIDL(?:[^"\\]|\\.)*"`)
	quotation       = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)
	// word matches a title such as locks.acquire, or the whole path that it is a part of.
	word = regexp.MustCompile(`[\pL\pN_./-]*[\pL\pN_/]`)
)

func (t Terms) convert(text string, properties bool) string {
	if len(t) == 0 {
		return text
	}

	// Lockstep quotes these names itself.
	text = encodedArgument.ReplaceAllString(text, "$1")
	for name, names := range t {
		text = strings.ReplaceAll(text, `canister "`+name+`"`, `program "`+name+`"`)
		for exported, method := range names.Methods {
			text = strings.ReplaceAll(text, `"`+name+"."+exported+`" keeps `, `"`+name+"."+method+`" keeps `)
		}
	}

	var b strings.Builder
	done := 0
	for _, quoted := range quotation.FindAllStringIndex(text, -1) {
		b.WriteString(t.convertUnquoted(text[done:quoted[0]], properties))
		b.WriteString(text[quoted[0]:quoted[1]])
		done = quoted[1]
	}
	return b.String() + t.convertUnquoted(text[done:], properties)
}

func (t Terms) convertUnquoted(text string, properties bool) string {
	text = phrases.Replace(text)
	if strings.Contains(text, "canister ") {
		text = t.named().ReplaceAllString(text, "${1}program $2")
	}
	return word.ReplaceAllStringFunc(text, func(title string) string {
		dot := strings.LastIndexByte(title, '.')
		if dot < 0 {
			return title
		}
		name, method := title[:dot], title[dot+1:]
		if !properties && isProperty(method) {
			return title
		}
		return name + "." + t[name].Method(method)
	})
}

// named returns a pattern for "canister NAME" with the name of a Go program. Its groups are the text around "canister ".
func (t Terms) named() *regexp.Regexp {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(t)) {
		names = append(names, regexp.QuoteMeta(strings.ToValidUTF8(name, "")))
	}
	return regexp.MustCompile(`(^|\s|--)canister ((?:` + strings.Join(names, "|") + `)(?:$|[^\w-]))`)
}

func isProperty(exported string) bool {
	return strings.HasPrefix(exported, appproperty.InvariantPrefix) ||
		strings.HasPrefix(exported, appproperty.AtRestPrefix)
}
