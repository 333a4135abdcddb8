// Package filestamp notices changes to source files by polling.
//
// A stamp comes from stat(2) and from a directory's listing. Only a file that has just changed is read, since two
// edits within one tick of the file system's clock can have the same attributes.
//
// A directory's stamp leaves out tests and the temporary files of editors. A //go:embed pattern can match those too, so
// each pattern has a stamp of its own.
package filestamp
