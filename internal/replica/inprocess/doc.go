// Package inprocess gives simulations the handlers of a replica's client port, without adding to the API of package
// node. That package sets the variables when it is initialized, since only it can import the handlers.
//
// The package has only declarations. Packages node and clustertest test what stands behind them.
package inprocess
