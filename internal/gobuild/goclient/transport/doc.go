// Package transport is the part of a generated client that is the same for all programs. Package goclient copies its
// files into the client, so no program imports it; it is a package so that it can be compiled and tested.
//
// The code must compile in any user's module. So it imports only the standard library, and uses nothing that is newer
// than Go 1.21. Client has no exported method: all such names are the program's.
package transport
