package wording

import "strings"

// The texts of outcomes are replicated, and those of properties are stored in histories, so they arrive as strings.
// This file splits them. It reads each only from its start, and stops where the program's own text may begin.

const (
	growthRefused = "growth was refused at the limit "
	explicitTrap  = "canister trapped: "
	notCandid     = "invalid argument: not Candid: it does not begin with DIDL"
	noReply       = "the canister did not reply"
)

// Outcome splits the text of a result. status is the name of its fsm.Status.
func Outcome(status, text string) Text {
	switch status {
	case "trapped":
		return trap(text)
	case "refused":
		return refusal(text)
	case "rejected":
		if rest, ok := strings.CutPrefix(text, notCandid); ok {
			return Concat(Variant(notCandid, "invalid argument"), Verbatim(rest))
		}
	}

	if text == noReply {
		return Words(text)
	}
	return Verbatim(text)
}

func trap(text string) Text {
	growth := ""
	if end := strings.Index(text, ": "); end >= 0 && strings.HasPrefix(text, growthRefused) {
		growth, text = text[:end+2], text[end+2:]
	}

	if message, ok := strings.CutPrefix(text, explicitTrap); ok {
		return Concat(Verbatim(growth), Variant(explicitTrap, ""), Verbatim(message))
	}
	return Verbatim(growth + text)
}

// refusal splits a refusal. A name follows a quote, and a cause follows a colon.
func refusal(text string) Text {
	end := strings.IndexAny(text, `":`)
	if end < 0 {
		return Words(text)
	}
	return Concat(Words(text[:end]), Verbatim(text[end:]))
}

// Answer splits "STATUS: TEXT".
func Answer(answer string) Text {
	status, text, found := strings.Cut(answer, ": ")
	if !found {
		return Verbatim(answer)
	}
	return Concat(Verbatim(status+": "), Outcome(status, text))
}

// Titled splits a text whose first word is a method's title, as in "kv.get (query)".
func Titled(text string) Text {
	title, _, _ := strings.Cut(text, " ")
	if !strings.Contains(title, ".") {
		return Verbatim(text)
	}
	return Concat(Method(title), Verbatim(text[len(title):]))
}

// Property splits the result of a property: its title, which a space and a Reason may follow.
func Property(text string) Text {
	const unlisted = "the canisters' properties could not be listed: "
	if cause, ok := strings.CutPrefix(text, unlisted); ok {
		return Concat(Words(unlisted), Verbatim(cause))
	}

	title, reason, found := strings.Cut(text, " ")
	if !found {
		return Method(title)
	}
	return Concat(Method(title), Verbatim(" "), Reason(reason))
}

// Reason splits the reason why a property does not hold, as package appproperty words it.
func Reason(reason string) Text {
	const notRun, busy = "was not run: ", "was not judged: canister "
	switch {
	case strings.HasPrefix(reason, "trapped: "):
		return Answer(reason)
	case strings.HasPrefix(reason, notRun):
		return Concat(Verbatim(notRun), refusal(reason[len(notRun):]))
	case strings.HasPrefix(reason, busy):
		return Concat(Words(busy), Verbatim(reason[len(busy):]))
	}
	return Ended(reason)
}

// Ended splits a text that reports an upgrade as "… ended STATUS: TEXT". Any other text is verbatim.
func Ended(text string) Text {
	head, _, found := strings.Cut(text, ": ")
	status := strings.LastIndexByte(head, ' ') + 1
	if !found || !strings.HasSuffix(" "+head[:status], " ended ") {
		return Verbatim(text)
	}
	return Concat(Verbatim(text[:status]), Answer(text[status:]))
}
