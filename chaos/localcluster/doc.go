// Package localcluster runs a cluster on this machine: it owns the cluster's directory and supervises one process per
// replica. A killed replica is restarted, unless Hold keeps it down; a diverged or failed one is not.
//
// Each replica has a supervising goroutine, and another that reads its events if they are recorded. Cluster.Stop and
// Cluster.Close wait for both.
package localcluster
