// Package serve implements the commands that set up a project and run replicas: init, node, up and down.
package serve
