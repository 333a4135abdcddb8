// Package display formats counts, long texts, long lists and the figures of benchmarks for a terminal or a report.
package display
