// Package display formats counts, long texts and long lists for a terminal or a report. Its functions are pure.
package display
