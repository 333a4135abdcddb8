// Package htmlreport writes the result of a search as one HTML file without scripts. It draws each violation as a
// sequence diagram, coverage over time, by function or by Go source line, and the outcomes of each method's calls. All
// text from the application is escaped by html/template.
package htmlreport
