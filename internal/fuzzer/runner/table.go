package runner

// Field is a row in the table of a raft.FSM's fields that differ, with no consequence found. The failures of rows with
// one cause have the same Subject and Reason.
type Field struct {
	// Name is the subject of the failure's findings, such as "Gate.scans".
	Name string `json:"name"`
	// Before and After are two values that it has had at Path. Control codes in all three are escaped.
	Path   string `json:"path"`
	Before string `json:"before"`
	After  string `json:"after"`
	// Suspected is set if it is one of several fields that differed before a violation.
	Suspected bool `json:"suspected,omitempty"`
}
