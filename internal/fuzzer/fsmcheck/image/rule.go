package image

// Rule is the rule by which cluster fuzz compares machines. Its methods may be called concurrently.
type Rule struct {
	// Modules has the paths of the user's modules.
	Modules []string
	// Package is the import path of the package that holds lockstepFSM. Directives name its types without a prefix.
	Package string
	// Local has what directives mark: "import/path.Type.field", or "import/path.Type" for all values of a type.
	Local []string
}

// Read returns the image of a machine, or of the package variable that value points to. It panics with TooLarge as Of
// does.
func (r *Rule) Read(value any) (*Image, Survey) {
	return r.Reply(value), SurveyOf(value, r.Package)
}

// Reply returns the image of a result of Apply.
func (r *Rule) Reply(value any) *Image { return Of(value, r.Package) }
