package fsmprogram

// ServerLine is a line outside of tests that configures or calls raft. It is zero if the user's modules have none.
type ServerLine struct {
	// At is "dir/file.go:LINE".
	At string
	// Doubt is "" if the line counts as a fact about the machine's server.
	Doubt Doubt
}

// Doubt is the reason for which a ServerLine only warns, as a clause.
type Doubt string

const (
	Elsewhere    Doubt = "that line is outside of the machine's package, its importers and their imports"
	OtherMachine Doubt = "that line's Raft seems to get another machine, or none"
	MaybeWrapped Doubt = "that line's Raft gets a type that may be a wrapper of this machine, or another machine"
	NotConstant  Doubt = "the option is not constant"
)

// Counts reports whether the machine's server is taken to do what the line says.
func (l ServerLine) Counts() bool { return l.At != "" && l.Doubt == "" }

// MayApply reports whether the line may apply to a start of the machine, although it need not apply to each.
func (l ServerLine) MayApply() bool {
	return l.Counts() || l.Doubt == NotConstant || l.Doubt == MaybeWrapped
}
