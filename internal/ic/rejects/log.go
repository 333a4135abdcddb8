package rejects

import (
	"cmp"
	"strings"
)

// LoggedTrap returns what follows "[TRAP]: " in a canister's log for a trap with the given text: the message of
// ic0.trap, or the name of the trap. Any other text stays as it is.
func LoggedTrap(text string) string {
	reason, growth := text, ""
	if m := refusedGrowth.FindStringSubmatch(text); m != nil {
		reason, growth = text[len(m[0]):], "\n"+m[1]
	}
	if message, explicit := strings.CutPrefix(reason, "canister trapped: "); explicit {
		return cmp.Or(message, "(no message)") + growth
	}
	if code, worded := (Call{}).wordTrap(reason); code == trapped {
		return strings.TrimPrefix(worded, "Canister trapped: ") + growth
	}
	return text
}
