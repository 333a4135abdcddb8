// Package packagebench has the two forms of package store that `cluster bench rounds --package-mb` compares: a module
// for Lockstep (Build), and a native replica on hashicorp/raft (ServeNative). Both answer the same requests below
// /v2/json/store.
package packagebench
