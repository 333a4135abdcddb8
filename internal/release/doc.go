// Package release holds the release number, which identifies a build that has no version control data.
package release

// Number is the release that this source is, or with "-dev" the one that it leads to. It matches the first section of
// CHANGELOG.md.
const Number = "0.3.0-dev"
