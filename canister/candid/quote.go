package candid

// Quote returns bytes as a quoted string with every byte escaped. Encode accepts it as a text, or after the keyword
// blob.
func Quote(b []byte) string {
	const digits = "0123456789abcdef"
	text := append(make([]byte, 0, 3*len(b)+2), '"')
	for _, c := range b {
		text = append(text, '\\', digits[c>>4], digits[c&15])
	}
	return string(append(text, '"'))
}
