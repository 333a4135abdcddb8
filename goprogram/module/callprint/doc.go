// Package callprint formats the calls and replies of a module, with the names and values of its Go source.
package callprint
