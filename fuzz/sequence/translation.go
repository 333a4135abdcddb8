package sequence

import "bytes"

// Translation is the JSON that a Go package gets in place of a call's Candid argument. The step keeps that argument, so
// code that reads or edits arguments need not know of translations: an edit only turns the call back into Candid.
type Translation struct {
	// From is the argument that was translated.
	From, JSON []byte
}

// Translated returns the JSON that is sent in place of Arg, or nil.
func (s *Step) Translated() []byte {
	if s.Translation == nil || !bytes.Equal(s.Translation.From, s.Arg) {
		return nil
	}
	return s.Translation.JSON
}
