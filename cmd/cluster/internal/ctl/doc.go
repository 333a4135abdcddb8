// Package ctl implements the commands that are clients of a running cluster, such as call, install, status and
// member. It also finds the local cluster that "cluster up" started.
package ctl
