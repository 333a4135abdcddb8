package state

import (
	"fmt"
	"slices"
	"strings"
)

// renumbering has the old constants of a type whose numbers mean something else in the new version.
type renumbering []movedConstant

type movedConstant struct {
	Constant
	// now is the new version's constant of that name, and successor the one that has its number. Each may be nil.
	now, successor *Constant
	// certain is false if the constant is gone, and no other old one has its number.
	certain bool
}

// compareEnums returns the renumbering between two versions of a type.
func compareEnums(before, now *Enum) (moved renumbering) {
	if before == nil || now == nil || slices.Equal(before.Constants, now.Constants) {
		return nil
	}

	oldIndex, newIndex := before.indexes(), now.indexes()
	byValue := map[int64]*Constant{}
	for i, c := range slices.Backward(now.Constants) {
		if c.isMember() {
			byValue[c.Value] = &now.Constants[i]
		}
	}
	isResized := before.members() != now.members()

	for _, c := range before.Constants {
		m := movedConstant{Constant: c, successor: byValue[c.Value]}
		j, remains := newIndex[c.Name]
		if remains {
			m.now = &now.Constants[j]
		}

		// A successor with a new name is the same constant, renamed, unless the old name remains.
		isDisplaced, isSynonym := false, false
		if m.successor != nil {
			k, existed := oldIndex[m.successor.Name]
			isSynonym = existed && before.Constants[k].Value == c.Value
			isDisplaced = existed && !isSynonym
		}

		// The new version decides too, since modules of earlier releases mark no settings.
		isSetting := c.Kind == Setting || (remains && m.now.Kind == Setting && c.Kind != Listed)
		isRenamed := m.successor != nil && (c.Kind == Literal || !isResized)
		switch {
		case c.Kind == Derived || isSetting || (remains && m.now.Value == c.Value):
			continue
		case remains || isDisplaced:
			m.certain = true
		case isSynonym || isRenamed:
			continue
		}
		moved = append(moved, m)
	}
	return moved
}

// isMember reports whether c names a value of its own.
func (c Constant) isMember() bool { return c.Kind != Derived && c.Kind != Sentinel }

func (e *Enum) members() (n int) {
	for _, c := range e.Constants {
		if c.isMember() {
			n++
		}
	}
	return n
}

func (e *Enum) indexes() map[string]int {
	byName := map[string]int{}
	for i, c := range e.Constants {
		byName[c.Name] = i
	}
	return byName
}

// isIn reports whether a stored value is the constant, or has it as a flag.
func (c *Constant) isIn(value int64) bool { return value == c.Value || c.Flag && value&c.Value != 0 }

// translate returns the number that means in the new version what value meant in the old. ok is false if there is none.
func (r renumbering) translate(value int64) (_ int64, ok bool) {
	var cleared, set int64
	for i := range r {
		if m := &r[i]; m.isIn(value) {
			if m.now == nil {
				return 0, false
			}
			cleared |= m.Value
			set |= m.now.Value
		}
	}
	return value&^cleared | set, true
}

// maxNamedConstants bounds the constants in one sentence.
const maxNamedConstants = 6

func (r renumbering) String() string {
	var texts []string
	for _, m := range r[:min(len(r), maxNamedConstants)] {
		switch {
		case m.now != nil:
			texts = append(texts, fmt.Sprintf("%s was %d and is now %d", m.Name, m.Value, m.now.Value))
		case m.successor != nil:
			texts = append(texts, fmt.Sprintf("%s is gone and its %d is now %s", m.Name, m.Value, m.successor.Name))
		default:
			texts = append(texts, fmt.Sprintf("%s was %d and is gone", m.Name, m.Value))
		}
	}
	if more := len(r) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, ", ")
}
