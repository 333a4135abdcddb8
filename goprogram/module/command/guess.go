package command

import "regexp"

// GuessAdvice explains why a failure that IsTypeMismatch only warns.
const GuessAdvice = "The type of a generated payload was guessed. It may lack a key or a type that your server sends."

// typeMismatch matches the panic of an assertion to one of the types that JSON decodes into an interface, and the error
// of decoding JSON into a type that does not fit.
var typeMismatch = regexp.MustCompile(
	`interface conversion: .*, not (string|float64|bool|json\.Number|(map\[string\]|\[\])interface \{\})(\s|,|$)` +
		`|json: (cannot unmarshal|unknown field) `)

// IsTypeMismatch reports whether the text of a panic or an error may only show that a stored payload has other keys or
// types than the program's own commands.
func IsTypeMismatch(text string) bool { return typeMismatch.MatchString(text) }

// KeepsGuess reports whether a message has a form with Form.KeepsGuess. m may be nil.
func (m *Method) KeepsGuess(message []byte) bool {
	f, _ := m.Nearest(message)
	return f != nil && f.KeepsGuess
}

// KeepsGuess reports whether the data of an entry have a form with Form.KeepsGuess.
func (e *Entries) KeepsGuess(data []byte) bool {
	form, _ := e.decode(data)
	return form >= 0 && e.Forms[form].KeepsGuess
}
