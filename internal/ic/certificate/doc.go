// Package certificate builds and verifies the Internet Computer's certificates: a hash tree, and a BLS signature of the
// tree's root hash. It follows the section "Certification" of the interface specification.
//
//	Leaf, Map ► Tree ► Sign ► Signature.Certify(Tree.Reveal(paths)) ► CBOR ► Verify ► Tree.Lookup
//
// The signing key is a test key that anybody can derive: see [KeyPhrase]. A certificate therefore lets agents keep
// their verification on, but it authenticates nothing. Signatures are deterministic.
//
// Trees are immutable, and everything is safe for concurrent use.
package certificate
