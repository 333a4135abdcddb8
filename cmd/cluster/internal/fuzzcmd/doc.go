// Package fuzzcmd implements "cluster fuzz": its flags, its output, and the files that it saves, such as the HTML page.
// Package fuzz runs the search.
//
// A campaign of "cluster chaos" searches too. It announces that with [Phases], and saves a violation with a [Saver].
package fuzzcmd
