// Package replicadir lists and opens the folders of stopped replicas. It writes nothing, and starts no goroutines.
package replicadir
