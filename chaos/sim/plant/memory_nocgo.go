//go:build !cgo

package plant

// memoryPlants is empty, since tracked memory needs cgo.
var memoryPlants []Plant
