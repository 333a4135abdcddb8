package logstore

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Vote is what hashicorp/raft keeps in the stable store.
type Vote struct {
	CurrentTerm uint64
	// Term is the term in which the replica last voted, for Candidate.
	Term      uint64
	Candidate string
}

// ReadVote reads a replica's term and vote. A value that is missing or unreadable is left zero; only the unreadable
// ones are errors.
func ReadVote(stable raft.StableStore) (Vote, error) {
	current, currentErr := stable.GetUint64([]byte("CurrentTerm"))
	term, termErr := stable.GetUint64([]byte("LastVoteTerm"))
	candidate, candidateErr := stable.Get([]byte("LastVoteCand"))
	var errs []error
	for _, err := range []error{currentErr, termErr, candidateErr} {
		if err != nil && err.Error() != "not found" { // raft, too, compares the text
			errs = append(errs, err)
		}
	}
	return Vote{current, term, string(candidate)}, errors.Join(errs...)
}
