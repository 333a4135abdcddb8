// Package sample has the leaves of generated types, and makes and describes values of any such type.
//
// The test copies it into a user's module, so it imports only the standard library. A seed gives the same value in a
// module and in a native program.
package sample
