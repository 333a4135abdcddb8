// Package repotest holds the tests of the repository as a whole: import rules, links in the manual, and
// builds outside the checkout. They run in the repository's root.
package repotest
