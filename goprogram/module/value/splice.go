package value

import "github.com/lockstep-raft/lockstep/canister/candid"

// Splicer builds a copy of a message in which some ranges are replaced.
type Splicer struct {
	Message []byte

	out    []byte
	copied int
}

// Replace replaces a range that begins at or after the end of the previous one.
func (s *Splicer) Replace(start, end int, with []byte) {
	s.out = append(append(s.out, s.Message[s.copied:start]...), with...)
	s.copied = end
}

// Result returns the copy.
func (s *Splicer) Result() []byte { return append(s.out, s.Message[s.copied:]...) }

// Rewrite calls rewrite for each value in a Candid message, and returns the message with those values replaced for
// which rewrite returned non-nil. If it does so for a record, it must return nil for the fields.
func Rewrite(message []byte, rewrite func(p candid.Part, encoded []byte) []byte) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}

	s := Splicer{Message: message}
	for _, p := range parts {
		if replacement := rewrite(p, message[p.Start:p.End]); replacement != nil {
			s.Replace(p.Start, p.End, replacement)
		}
	}
	return s.Result()
}
