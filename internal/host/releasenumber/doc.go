// Package releasenumber holds the release number, which identifies a build that has no version control data.
package releasenumber

// Number is the release number of this source, with "-dev" before the release is made. It matches the first section of
// CHANGELOG.md.
const Number = "0.12.0-dev"
