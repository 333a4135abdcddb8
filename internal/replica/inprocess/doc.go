// Package inprocess gives simulations the handlers of a replica's client port, without adding to the API of package
// node. That package sets OfNode and OfMachine when it is initialized, since only it can import the handlers.
//
// The package starts no goroutines. The tests of clustertest cover the handlers.
package inprocess
