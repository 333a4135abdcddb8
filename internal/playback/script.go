package playback

import (
	"encoding/json"
	"math/rand/v2"
	"time"
)

// Script is a rehearsed corpus.
type Script []Sequence

// Sequence holds the steps of one file of a corpus.
type Sequence []Step

// Step is a call, with its outcome when the sequence ran alone. A step without a method only marks the end of a wait.
type Step struct {
	Canister, Method string
	Caller, Arg      []byte
	Query            bool
	At               time.Time
	Succeeded        bool
	// Reply is nil if the call failed, or if the reply has more than MaxReplyBytes.
	Reply []byte
}

// MaxReplyBytes bounds the replies from which later calls take values.
const MaxReplyBytes = 4096

func (s *Step) title() string { return s.Canister + "." + s.Method }

// Limits on the sequences that one run gets, beyond those that make each update succeed.
const (
	maxRunSteps = 5000
	maxRunBytes = 4 << 20
)

// Encode returns the part of the script that the run of a seed plays, for NewPlayer.
func (s Script) Encode(seed uint64) ([]byte, error) {
	needed := map[int]bool{}
	for _, list := range s.recipes() {
		needed[list[0].sequence] = true
	}

	var chosen Script
	steps, bytes := 0, 0
	for _, i := range rand.New(rand.NewPCG(seed, 0x636f72707573)).Perm(len(s)) {
		if full := steps >= maxRunSteps || bytes >= maxRunBytes; full && !needed[i] {
			continue
		}
		chosen = append(chosen, s[i])
		steps += len(s[i])
		for _, step := range s[i] {
			bytes += len(step.Arg) + len(step.Reply)
		}
	}
	return json.Marshal(chosen)
}
