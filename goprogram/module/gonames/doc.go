// Package gonames converts between the names in a Go package's source and those in the module that is built from it.
package gonames
