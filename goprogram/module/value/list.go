package value

import "bytes"

// List holds the arguments and replies of a sequence, newest first. It is immutable, so saved states share it.
// Messages are decoded only when a value is needed.
type List struct {
	message []byte
	Older   *List
	Length  int
	decoded []Fact // set once the message was searched for facts
}

const (
	// MaxMessageBytes bounds the messages whose values are reused.
	MaxMessageBytes = 4096
	// RecentMessages is how many of a sequence's newest arguments and replies are searched for values to reuse.
	RecentMessages = 48
)

func (l *List) WithMessage(message []byte) *List {
	const noValues, oneBool = 6, "DIDL\x00\x01\x7e"
	isCandid := bytes.HasPrefix(message, []byte("DIDL"))
	if len(message) == 0 || len(message) > MaxMessageBytes ||
		isCandid && (len(message) <= noValues || bytes.HasPrefix(message, []byte(oneBool))) {
		return l
	}
	if l == nil {
		return &List{message: message, Length: 1}
	}
	return &List{message: message, Older: l, Length: l.Length + 1}
}

// At returns message i of the list, where 0 is the newest. i must be less than the list's length.
func (l *List) At(i int) []byte {
	for range i {
		l = l.Older
	}
	return l.message
}

// Facts returns the values in the newest message, which it decodes through cache.
func (l *List) Facts(cache Cache) []Fact {
	if l.decoded == nil {
		l.decoded = cache.Facts(l.message)
	}
	return l.decoded
}
