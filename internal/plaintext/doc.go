// Package plaintext reads text files as people save them: workloads, plans, modules, interfaces, arguments and limits.
//
//	file ──► byte-order mark, UTF-16, lone carriage returns ──► UTF-8 with line feeds
//
// The result means what the file shows in an editor, or there is an error that names the cause. Nothing is guessed: text in an older code page is
// refused, since nobody can tell which one it is.
//
// In the other direction, Escape and Writer keep such text from controlling a terminal.
package plaintext
