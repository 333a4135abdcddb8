package guest

import "errors"

// sentinel is an exported error of one of the user's packages.
type sentinel struct {
	label      string
	exactNames []string // for a call with codec.ExactSuffix
	err        error
}

// sentinels is not a map, since making one draws a random number.
var sentinels []sentinel

// AddSentinel lets clients ask whether a method's error is err. The generated main package calls it.
func AddSentinel(err error, label string, exactNames ...string) {
	sentinels = append(sentinels, sentinel{label: label, exactNames: exactNames, err: err})
}

// sentinelsOf returns the names of the sentinels that match err.
func sentinelsOf(err error, exact bool) (names []string) {
	for _, s := range sentinels {
		switch {
		case !isSentinel(err, s.err):
		case exact:
			names = append(names, s.exactNames...)
		default:
			names = append(names, s.label)
		}
	}
	return names
}

// isSentinel is errors.Is, except that a panic means no match. A client's question must not undo the method's changes.
func isSentinel(err, target error) bool {
	defer func() { _ = recover() }()
	return errors.Is(err, target)
}
