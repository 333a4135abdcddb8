// Package serve implements the commands that run replicas: node, up and down. It also has fault, the client of
// `up --faults`, and finds the typed clients that `up --watch` regenerates (generate_client.go).
package serve
