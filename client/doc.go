// Package client is the part of a generated client that is the same for all programs.
package client
