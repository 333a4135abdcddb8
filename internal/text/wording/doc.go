// Package wording keeps the parts of a finding apart until it is shown: its subject, Lockstep's own words, and the
// user's text.
//
//	kv.invariant_ok   trapped:   canister trapped:   panic: kv.put failed
//	Method            Verbatim   Variant             Verbatim
//
// Text.String returns the stored spelling, which files, JSON and the exported string fields have. Package goterms
// renders the same parts for a user with a Go package. Text is verbatim unless its producer says otherwise, so a
// finding whose parts are lost is shown in its stored spelling, and the user's text never changes.
//
// The package also has TrackerNote, a log message that a replica writes and its readers must recognize, and LimitHint,
// which names the limit that made a message fail.
package wording
