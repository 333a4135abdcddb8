// Package certs implements the commands that manage TLS certificates and client tokens: certs and token.
package certs
