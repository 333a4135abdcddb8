// Package filestamp notices changes to source files by polling.
//
// A stamp comes from stat(2) and from a directory's listing, so no file is read. Two edits of equal length within one
// tick of the file system's clock have the same stamp.
//
// A directory's stamp leaves out tests and the temporary files of editors. A //go:embed pattern can match those too, so
// each pattern has a stamp of its own.
package filestamp
