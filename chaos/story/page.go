package story

import (
	_ "embed"
	"html/template"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// File is the name under which the folder of a report keeps its story, as JSON.
const File = "story.json"

//go:embed page.html
var pageHTML string

var page = template.Must(template.New("story").Funcs(template.FuncMap{"escape": display.OneLine}).Parse(pageHTML))

// HTML returns the story as a part of a page that has the style of package report.
func (s *Story) HTML() (template.HTML, error) {
	var b strings.Builder
	err := page.Execute(&b, s)
	return template.HTML(b.String()), err
}
