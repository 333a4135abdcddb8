package image

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// Most fields of a large machine are zero, so they share these.
var (
	nilImage     = NewLeaf(Leaf, "nil", true)
	skippedImage = NewLeaf(Leaf, "", true)
	falseImage   = newScalar("false", true)
	zeroImage    = newScalar("0", true)
	emptyText    = NewLeaf(Quoted, "", true)
	emptyList    = join(List, nil)
	emptyTable   = join(Table, nil)
)

func newScalar(text string, zero bool) *Image {
	out := NewLeaf(Leaf, text, zero)
	out.traits = scalar
	return out
}

func newUnread(text string) *Image {
	out := NewLeaf(Leaf, text, false)
	out.Unread = true
	return out
}

// errorImage returns the image of an error's text. It returns nil if v is a nil pointer, or if its method Error
// panics, as that of a struct which embeds a nil error does.
func errorImage(v reflect.Value) *Image {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	defer func() { _ = recover() }()
	return NewLeaf(Leaf, "error "+strconv.Quote(v.Interface().(error).Error()), false).with(errorValue)
}

// IsError reports whether m is the image of an error.
func (m *Image) IsError() bool { return m.Form == Leaf && m.is(errorValue) }

// IsUnreadTable reports whether m stands for a table of SQLite whose query has failed. Its Text has the error.
func (m *Image) IsUnreadTable() bool { return m.Unread && strings.HasPrefix(m.Text, queryFailure) }

// queryFailure begins the Text of such a table.
const queryFailure = "error "

func numberImage(text string) *Image {
	if text == "0" {
		return zeroImage
	}
	return newScalar(text, false)
}

// maxShown is the length from which Rule keeps only a hash of a text or of a list of numbers.
const maxShown = 1 << 16

// text returns the image of a string or of bytes.
func (w *walker) text(s string, zero bool) *Image {
	switch {
	case s == "" && zero:
		return emptyText
	case len(s) >= maxShown:
		return NewLeaf(Leaf, fmt.Sprintf("%d bytes with the hash %016x", len(s), hashOf(s)), false)
	}
	return NewLeaf(Quoted, s, zero)
}

var foreignImage = newUnread("(mapped memory)")
