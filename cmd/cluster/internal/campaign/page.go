package campaign

import (
	"bytes"
	_ "embed"
	"html/template"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// PageFile is the name of the merged page. It differs from that of a run's page, so both can share a folder.
const PageFile = "campaign.html"

//go:embed page.html
var pageHTML string

// maxShardRows bounds the table of shards. The doubts cover all of them.
const maxShardRows = 1000

// WritePage writes the result as one page in dir, and sets Report. Its links to the runs' reports are relative.
func (r *Result) WritePage(dir string) error {
	for _, f := range r.folders {
		cli.KeepPrivateLike(filepath.Join(f.Dir, summaryFile))
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	page, err := template.New("").Funcs(template.FuncMap{
		"text":       func(s string) string { return cli.Escape(s, "\n\t") },
		"render":     r.render,
		"mark":       r.markName,
		"number":     func(n uint64) string { return display.Count(n, "") },
		"runs":       r.countRuns,
		"link":       func(path string) string { return link(dir, path) },
		"span":       func(d time.Duration) time.Duration { return d.Round(time.Second) },
		"unfinished": func(f Folder) bool { return f.unfinished() != "" },
	}).Parse(pageHTML)
	if err != nil {
		return err
	}
	data := map[string]any{"R": r, "Word": r.word(), "Headline": r.headline(), "Searches": r.searches(),
		"Style": template.CSS(report.Style()), "First": r.first, "NoSeedRan": r.noSeedRan(),
		"Folders": r.folders[:min(len(r.folders), maxShardRows)], "Unlisted": max(len(r.folders)-maxShardRows, 0),
		"Absent": r.absent[:min(len(r.absent), maxListed)]}
	var html bytes.Buffer
	if err := page.Execute(&textfile.Writer{Raw: &html}, data); err != nil {
		return err
	}
	path := filepath.Join(dir, PageFile)
	if err := fsutil.WriteFile(path, html.Bytes(), 0o666); err != nil {
		return err
	}
	r.Report = path
	return nil
}

// link returns the URL of a file relative to dir, or "" if there is no such file.
func link(dir, path string) string {
	from, err1 := realPath(dir)
	to, err2 := realPath(path)
	relative, err3 := filepath.Rel(from, to)
	if path == "" || err1 != nil || err2 != nil || err3 != nil {
		return ""
	}
	return (&url.URL{Path: relative}).String()
}
