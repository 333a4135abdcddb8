package state

import (
	"slices"
	"strings"
)

// Loss is something outside the state that an upgrade would damage. Save records it, and Load fails unless the next
// version accepts it.
type Loss struct {
	// Name is the word after //lockstep:drop that accepts the loss.
	Name string
	// Text says what is lost, and how to avoid that.
	Text string
}

// loss is the saved form of a Loss, or of the loss of a package variable.
type loss struct {
	kind lossKind
	name string
	// detail is a field for shared, and the text for other.
	detail string
}

// lossKind is the reason for a loss. Its numbers are part of the format.
type lossKind int

const (
	changed  lossKind = iota // since the baseline
	hidden                   // it holds a function whose data cannot be seen
	shared                   // a field of the state points to its data
	unstable                 // each instance initializes it differently
	other                    // a Loss
	lossKinds
)

func appendLosses(out []byte, losses []loss) []byte {
	out = appendNumber(out, len(losses))
	for _, l := range losses {
		out = appendText(appendText(appendNumber(out, int(l.kind)), l.name), l.detail)
	}
	return out
}

func (r *reader) losses() (losses []loss) {
	for range r.count() {
		losses = append(losses, loss{kind: lossKind(r.below(int(lossKinds))), name: r.string(), detail: r.string()})
	}
	return losses
}

// isHarmless reports whether the new version's source shows that a loss cannot affect it.
func (l *loader) isHarmless(lost loss) bool {
	switch lost.kind {
	case unstable:
		return slices.Contains(l.config.Unread, lost.name)
	case other: // in another source, the hazard may have been real
		return slices.Contains(l.config.FormerHazards, lost.name) && l.isSameSource()
	}
	return false
}

// Drops reports whether a list such as Config.Dropped has a name.
func Drops(list []string, name string) bool {
	return slices.ContainsFunc(list, func(dropped string) bool {
		prefix, isWildcard := strings.CutSuffix(dropped, ".*")
		return MethodName(dropped) == MethodName(name) || isWildcard && strings.HasPrefix(name, prefix+".")
	})
}

// MethodName returns PACKAGE.TYPE.METHOD for a name that ends in TYPE.METHOD twice, and any other name as it is. Before
// Go 1.27, the compiler names a closure so if it has inlined the method into the wrapper of a method value.
func MethodName(name string) string {
	parts := strings.Split(name, ".")
	if n := len(parts); n > 4 && slices.Equal(parts[n-4:n-2], parts[n-2:]) {
		return strings.Join(parts[:n-2], ".")
	}
	return name
}

func (l loss) String() string {
	switch l.kind {
	case changed:
		return "the package variable " + l.name + " has changed"
	case hidden:
		return "the package variable " + l.name + " holds a function whose own data may have changed"
	case shared:
		return l.detail + " points to data of the package variable " + l.name + ", and a copy would not equal it"
	case unstable:
		return "the package variable " + l.name + " depends on the time or on randomness, so it would get another value"
	}
	return l.detail
}
