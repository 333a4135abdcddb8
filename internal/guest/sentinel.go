package guest

import "errors"

// sentinel is an exported error of one of the user's packages.
type sentinel struct {
	name string
	err  error
}

// sentinels is not a map, since making one draws a random number.
var sentinels []sentinel

// AddSentinel lets clients ask whether a method's error is err. The generated main package calls it.
func AddSentinel(name string, err error) { sentinels = append(sentinels, sentinel{name, err}) }

// sentinelsOf returns the names of the sentinels that match err.
func sentinelsOf(err error) (names []string) {
	for _, s := range sentinels {
		if isSentinel(err, s.err) {
			names = append(names, s.name)
		}
	}
	return names
}

// isSentinel is errors.Is, except that a panic means no match. A client's question must not undo the method's changes.
func isSentinel(err, target error) bool {
	defer func() { _ = recover() }()
	return errors.Is(err, target)
}
