package buildid

// Release is the release number of this source, with "-dev" before the release is made. It matches the first section of
// CHANGELOG.md.
const Release = "0.12.0-dev"
