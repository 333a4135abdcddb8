package command

import (
	"fmt"
	"strconv"
)

// Rewrite returns a command with the texts that replace returns for its strings and decimal integers, which it visits
// in a fixed order. The kind of the command stays, and so does an integer whose replacement is none. Data stay as they
// are unless they have a form, or are JSON or words.
func (e *Entries) Rewrite(data []byte, replace func(field, text string) string) []byte {
	_, rewrite := e.rewriterOf(data)
	if rewrite == nil {
		return data
	}

	return rewrite(func(l leaf) any {
		if kindName.MatchString(candidName(l.name)) {
			return l.value
		}
		text := replace(l.name, fmt.Sprint(l.value))
		switch l.value.(type) {
		case string:
			return text
		case int64:
			if n, err := strconv.ParseInt(text, 10, 64); err == nil {
				return n
			}
		case uint64:
			if n, err := strconv.ParseUint(text, 10, 64); err == nil {
				return n
			}
		}
		return l.value
	})
}
