// Package library lists the libraries for logs, metrics and traces, whose values are no data of a program.
package library
