package ctl

import (
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// refusalHints name the flag or command that gets past a failed call. The cluster's own texts cannot: they are
// replicated, and also reach other clients. NAME stands for the canister.
var refusalHints = []struct {
	text   *regexp.Regexp
	advice string
}{
	{regexp.MustCompile(`^there is a canister ".*" already`),
		"To replace its code, use cluster upgrade, which keeps its state, or --mode reinstall, which discards it"},
	{regexp.MustCompile(`^there is no canister "`), "cluster list names the canisters, and cluster install adds one"},
	{regexp.MustCompile(`^canister ".*: stop it first`), "To stop it: cluster stop NAME"},
	{regexp.MustCompile(`^canister ".*" is stopp(ed|ing)$`), "To start it: cluster start NAME"},
	{regexp.MustCompile(`^canister ".*" has no module$`), "To give it one: cluster install --mode reinstall NAME PATH"},
	{regexp.MustCompile(`^the caller .* is not a controller of canister`), "Name one of its controllers with --caller"},
	{regexp.MustCompile(`^the canister has no query method "`), "If it is an update, use cluster call"},
	{regexp.MustCompile(`^the canister has no update method "`), "If it is a composite query, use cluster query"},
	{regexp.MustCompile(`^invalid argument: not Candid: it does not begin with DIDL$`),
		"A Go package takes a JSON array of its arguments, without --text, --hex or --base64"},
}

// refusalAdvice returns a line to append to the error of a failed call, or nothing.
func refusalAdvice(end outcome) wording.Text {
	if end.response.Status == fsm.StatusTrapped { // the text is the program's own
		return nil
	}
	for _, h := range refusalHints {
		if !h.text.MatchString(end.response.Text) {
			continue
		}
		var words []wording.Text
		for piece := range strings.SplitSeq("\n"+h.advice, "NAME") {
			words = append(words, wording.Words(piece))
		}
		return wording.Join(words, cli.QuoteArg(end.canister))
	}
	return nil
}
