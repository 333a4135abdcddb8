package image

import (
	"reflect"
	"strconv"
)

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

func newScalar(text string, zero bool) *Image {
	out := NewLeaf(Leaf, text, zero)
	out.traits = scalar
	return out
}

// errorImage returns the image of an error's text. It returns nil if v is a nil pointer, or if its method Error
// panics, as it does in a struct that embeds a nil error.
func errorImage(v reflect.Value) *Image {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	defer func() { _ = recover() }()
	return NewLeaf(Leaf, "error "+strconv.Quote(v.Interface().(error).Error()), false)
}

func numberImage(text string) *Image {
	if text == "0" {
		return zeroImage
	}
	return newScalar(text, false)
}

// textImage returns the image of a string or of bytes.
func textImage(s string) *Image {
	if s == "" {
		return emptyText
	}
	return NewLeaf(Quoted, s, false)
}
