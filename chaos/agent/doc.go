// Package agent is a small client of the Internet Computer's HTTP interface, for benchmarks and tests. It sends each
// request once, and can verify certificates against the test root key.
package agent
