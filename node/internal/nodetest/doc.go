// Package nodetest holds the fixtures that the tests of node and its subpackages share.
package nodetest
