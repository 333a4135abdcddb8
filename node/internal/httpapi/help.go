package httpapi

import (
	_ "embed"
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-raft/lockstep/node/access"
)

//go:embed help.txt
var helpText string

// help handles GET /help, and GET / for clients other than browsers.
func (s *Server) help(w http.ResponseWriter, r *http.Request) {
	status := s.backend.Status()
	text := strings.NewReplacer("{node}", status.Node, "{cluster}", status.Cluster, "{state}", status.State.String(),
		"{role}", status.Role, "{routes}", s.routeHelp(),
		"{host}", s.Addr(), "{time}", s.cfg.RequestTimeout.String()).Replace(helpText)
	if s.cfg.Keys != nil {
		text = strings.NewReplacer("http://", "https://", "NAME.localhost", "NAME"+access.SiteSuffix).Replace(text)
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprint(w, text)
}

// routeHelp returns the help of all routes, in two columns.
func (s *Server) routeHelp() string {
	var lines []string
	for _, r := range s.routeTable() {
		for line := range strings.Lines(strings.ReplaceAll(r.help, "~", "http://"+s.Addr())) {
			title, text, titled := strings.Cut(line, "\t")
			if !titled {
				title, text = "", line
			}
			lines = append(lines, strings.TrimRight(fmt.Sprintf("  %-22s %s", title, text), " \n"))
		}
	}
	return strings.Join(lines, "\n")
}
