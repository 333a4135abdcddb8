// Package testfiles creates directory trees for tests.
package testfiles
