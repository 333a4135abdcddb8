// Package filestamp notices changes to source files by polling.
//
// A stamp comes from stat(2) and from a directory's listing, so no file is read. Two edits of equal length within one
// tick of the file system's clock have the same stamp.
package filestamp
