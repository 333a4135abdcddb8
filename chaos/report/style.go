package report

// Style returns the report's style sheet, so that other pages can match it.
func Style() string { return pageCSS }
