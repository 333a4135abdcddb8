package twin

import (
	"path"
	"regexp"
	"slices"
	"strings"

	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file finds the line of the user's code that makes a twin diverge. A site is a call stack at which the program
// reads a source (hooks.Read.Site).

// maxSuspects limits the sites that blame varies one by one.
const maxSuspects = 24

// blame returns the read of the varied source that causes d. The read has no stack if no site is known. If several
// lines have read the source, blame looks for a site whose variation alone causes the difference, and falls back on the
// first of Checker.sites.
func (c *Checker) blame(d *difference) (hooks.Read, error) {
	r := d.run.prefix(d.at + 1)
	suspects, err := c.sites(r, d.variation)
	if len(suspects) == 0 {
		return hooks.Read{}, err
	}

	// Vary one site at a time, unless all are on the same line anyway.
	culprit := suspects[0]
	oneLine := !slices.ContainsFunc(suspects, func(s hooks.Read) bool { return c.place(s) != c.place(culprit) })
	for i := 0; i < min(len(suspects), maxSuspects) && !oneLine && !actsLater(d.variation.source); i++ {
		v, differs := d.variation, false
		v.only = suspects[i].Site
		note := func(e *difference) {
			differs = differs || e.key == d.key || (e.warning == d.warning && e.latent == nil && d.latent == nil)
		}
		if err := c.checkVariation(r, v, note); err != nil {
			return hooks.Read{}, err
		}
		if differs {
			culprit = suspects[i]
			break
		}
	}
	return culprit, nil
}

// hasFrame reports whether the stack of r has a frame that begins with prefix.
func hasFrame(r hooks.Read, prefix string) bool {
	return slices.ContainsFunc(r.Stack, func(frame string) bool { return strings.HasPrefix(frame, prefix) })
}

// sites runs a twin of r with tracing, and returns one read for each site at which it reads the varied source. The
// latest read comes first, except that reads through package log come last.
func (c *Checker) sites(r *run, v variation) (sites []hooks.Read, err error) {
	v.traced = true
	err = c.withTwin(r, v, func(t *twin) error {
		if v.reinstalled || actsLater(v.source) {
			sites = slices.Clone(t.initial.sites)
		}
		for i := t.first; i < len(r.calls); i++ {
			o, err := t.next()
			if err != nil {
				return err
			}

			// A query changes no state, so its reads matter only if it is the call that differs.
			if !r.calls[i].query || i == len(r.calls)-1 {
				sites = append(sites, o.sites...)
			}
		}
		return nil
	})

	// Keep the latest read of each site that has a line to show.
	slices.Reverse(sites)
	seen := map[uint32]bool{}
	sites = slices.DeleteFunc(sites, func(s hooks.Read) bool {
		useless := s.Source != v.source || seen[s.Site] || c.place(s) == ""
		seen[s.Site] = true
		return useless
	})

	logs := func(r hooks.Read) bool { return hasFrame(r, "log/") }
	others := slices.DeleteFunc(slices.Clone(sites), logs)
	return append(others, slices.DeleteFunc(sites, func(r hooks.Read) bool { return !logs(r) })...), err
}

// moduleVersion matches the version in the path of a library's file.
var moduleVersion = regexp.MustCompile(`@[^/]*`)

// place returns the innermost line of the user's code in the stack of r, such as "fees.go:34". If the stack has none,
// as during the initialization of a library, place returns a library's line with its path, or else "".
func (p *Program) place(r hooks.Read) string {
	in := func(packages []string) int {
		return slices.IndexFunc(r.Stack, func(frame string) bool {
			isAdapter := strings.HasPrefix(path.Base(frame), metadata.AdapterFile)
			return !isAdapter && slices.Contains(packages, path.Dir(moduleVersion.ReplaceAllString(frame, "")))
		})
	}
	if i := in(p.Own); i >= 0 {
		return path.Base(r.Stack[i])
	}
	if i := in(p.Libraries); i >= 0 {
		return r.Stack[i]
	}
	return ""
}
