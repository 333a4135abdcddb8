// Package textfile decodes users' text files: workloads, plans, modules, interfaces, arguments and limits.
//
//	UTF-8, or UTF-16 with a byte-order mark ──► UTF-8 without a mark
//
// The result is the text that an editor shows, or an error that names the cause. Text in a legacy code page is
// rejected, because the code page cannot be detected reliably.
//
// For output, Escape and Writer neutralize terminal control codes.
package textfile
