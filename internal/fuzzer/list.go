package fuzzer

import "bytes"

// valueList holds the arguments and replies of a sequence, newest first. It is immutable, so saved states share it.
// Messages are decoded only when a value is needed.
type valueList struct {
	message []byte
	older   *valueList
	length  int
	decoded []fact // set once the message was searched for facts
}

const (
	// maxHarvestBytes bounds the messages whose values are reused.
	maxHarvestBytes = 4096
	// recentMessages is how many of a sequence's newest arguments and replies are searched for values to reuse.
	recentMessages = 48
)

func (l *valueList) withMessage(message []byte) *valueList {
	const noValues, oneBool = 6, "DIDL\x00\x01\x7e"
	isCandid := bytes.HasPrefix(message, []byte("DIDL"))
	if len(message) == 0 || len(message) > maxHarvestBytes ||
		isCandid && (len(message) <= noValues || bytes.HasPrefix(message, []byte(oneBool))) {
		return l
	}
	if l == nil {
		return &valueList{message: message, length: 1}
	}
	return &valueList{message: message, older: l, length: l.length + 1}
}

// at returns message i of the list, where 0 is the newest. i must be less than the list's length.
func (l *valueList) at(i int) []byte {
	for range i {
		l = l.older
	}
	return l.message
}

// facts returns the values in the newest message, which it decodes through cache.
func (l *valueList) facts(cache messageCache) []fact {
	if l.decoded == nil {
		l.decoded = cache.facts(l.message)
	}
	return l.decoded
}
