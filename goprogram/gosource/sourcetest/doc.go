// Package sourcetest makes a gosource.Code from text, for the tests of analyses. Stand-ins take the place of real
// libraries, which would take seconds to load.
package sourcetest
