package report

// Style returns the style sheet of the report, for other pages that are to look like it.
func Style() string { return pageCSS }
