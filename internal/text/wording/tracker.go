package wording

import "strings"

// TrackerNote is the message with which a replica logs its dirty-page tracker when there is nothing to warn of.
const TrackerNote = "the tracker finds the pages that messages write"

// IsTrackerNote reports whether a replica's own log line is a TrackerNote. The terminal and the dashboard leave it out,
// since only a warning about the tracker concerns a user.
func IsTrackerNote(text string) bool { return strings.HasPrefix(text, TrackerNote) }
