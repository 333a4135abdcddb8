// Package setup prepares the canisters of a run over a client port.
package setup
