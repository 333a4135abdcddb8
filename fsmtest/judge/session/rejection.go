package session

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// shortText limits the texts that may be the message of an error. A longer one is likely data.
const shortText = 120

// IsRejection guesses whether a reply says that its entry has failed: it is an error, false or the text of an error, or
// a struct that reports one. The guess counts successes. It errs towards an undecided search for a machine
// whose false is a valid answer.
func IsRejection(reply *image.Image) bool {
	switch reply.Form {
	case image.Leaf:
		return reply.IsError() || reply.Text == "false"
	case image.Quoted:
		return len(reply.Text) <= shortText && callresult.ErrorText.MatchString(reply.Text)
	case image.Record:
		return slices.ContainsFunc(reply.Parts, func(p image.Part) bool {
			isScalar := p.Form == image.Leaf || p.Form == image.Quoted
			return p.IsError() || isScalar && callresult.IsErrorField(strings.TrimPrefix(p.Name, "."), p.String())
		})
	}
	return false
}
