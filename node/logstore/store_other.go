//go:build !unix

package logstore

import "errors"

var errNoFiles = errors.New("this system maps and locks no files, as a replica's log needs")

// Open fails on this system.
func Open(string, Kind) (Store, error) { return nil, errNoFiles }

// Read fails on this system.
func Read(string) (Store, error) { return nil, errNoFiles }

// Salvage fails on this system.
func Salvage(string) (Store, error) { return nil, errNoFiles }
