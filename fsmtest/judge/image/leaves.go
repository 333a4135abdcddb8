package image

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// This file makes the images that have no parts: numbers, strings, errors and placeholders.

// Most fields of a large machine are zero, so they share these images.
var (
	nilImage     = NewLeaf(Leaf, "nil", true)
	skippedImage = NewLeaf(Leaf, "", true)
	falseImage   = newScalar("false", true)
	zeroImage    = newScalar("0", true)
	emptyText    = NewLeaf(Quoted, "", true)
	emptyList    = join(List, nil)
	emptyTable   = join(Table, nil)
)

// newScalar returns the image of a number, a bool or a time.
func newScalar(text string, zero bool) *Image {
	out := NewLeaf(Leaf, text, zero)
	out.traits = scalar
	return out
}

// newUnread returns a placeholder for a value whose contents are not known.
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

// queryFailure begins the Text of an SQLite table whose query has failed.
const queryFailure = "error "

func numberImage(text string) *Image {
	if text == "0" {
		return zeroImage
	}
	return newScalar(text, false)
}

// hashedLength is the length from which an image keeps only a hash of a string or of a list of numbers.
const hashedLength = 1 << 16

// textImage returns the image of a string or of bytes.
func (w *walker) textImage(s string, zero bool) *Image {
	switch {
	case s == "" && zero:
		return emptyText
	case len(s) >= hashedLength:
		return NewLeaf(Leaf, fmt.Sprintf("%d bytes with the hash %016x", len(s), hashOf(s)), false)
	}
	return NewLeaf(Quoted, s, zero)
}

// unmanagedImage stands for memory that Go does not manage; see isUnmanaged.
var unmanagedImage = newUnread("(mapped memory)")
