// Package ctl implements the commands that are clients of a running cluster, such as call, install, status and
// member, and those that manage their credentials: certs and token. It also finds the local cluster that "cluster up"
// started.
package ctl
