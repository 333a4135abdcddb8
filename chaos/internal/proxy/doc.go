// Package proxy injects network faults between real replicas, using one TCP proxy per ordered pair of replicas. Bytes
// from the dialling replica belong to that pair's link, and replies belong to the opposite link.
//
// Each proxy has one goroutine that accepts, and five per connection. Network.Close waits for all of them.
package proxy
