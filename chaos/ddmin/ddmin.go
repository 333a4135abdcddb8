package ddmin

import "iter"

// Ranges yields the bounds from and to of ranges to remove. The first pass has ranges of the given size, and each
// further pass halves it, down to single items. A pass goes backwards, so that the uses of an object are removed before
// its creation.
func Ranges(size int, length func() int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for n := size; n > 0; n /= 2 {
			if !pass(n, length, yield) {
				return
			}
		}
	}
}

// pass yields the ranges of one size, and reports whether the caller wants more.
func pass(size int, length func() int, yield func(from, to int) bool) bool {
	if size/2 >= length() { // the next pass tries the whole list too
		return true
	}
	for to := length(); to > 0; to = min(to-size, length()) {
		if !yield(max(to-size, 0), to) {
			return false
		}
	}
	return true
}

// Forwards is like Ranges, but begins with the whole list, and each pass goes forwards.
func Forwards(length func() int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for from, to := range Ranges(length(), length) {
			if n := length(); !yield(n-to, n-from) {
				return
			}
		}
	}
}

// Minimal is like Ranges from halves on, and then repeats the pass over single items until it removes none. Each
// remaining item is then necessary.
func Minimal(length func() int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for n := (length() + 1) / 2; n > 0; {
			before := length()
			if !pass(n, length, yield) {
				return
			}
			if n > 1 || length() >= before {
				n /= 2
			}
		}
	}
}

// Pairs yields the indexes i < j of two items to remove together. Neither can go alone if they undo each other, as an
// acquisition and its release do.
func Pairs(length func() int) iter.Seq2[int, int] {
	return func(yield func(i, j int) bool) {
		for i := 0; i < length(); i++ {
			for j := i + 1; j < length(); j++ {
				if !yield(i, j) {
					return
				}
			}
		}
	}
}
