package twin

import (
	"path"
	"regexp"
	"slices"
	"strings"

	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// maxSuspects limits the sites that blame varies one by one.
const maxSuspects = 24

// blame returns the read of the source of d, which has no stack if none is known. If several lines have read the
// source, it returns one that makes the difference alone.
func (c *Checker) blame(d *difference) (hooks.Read, error) {
	r := d.run.prefix(d.at + 1)
	suspects, err := c.sites(r, d.variation)
	if len(suspects) == 0 {
		return hooks.Read{}, err
	}

	guilty := suspects[0]
	oneLine := !slices.ContainsFunc(suspects, func(s hooks.Read) bool { return c.place(s) != c.place(guilty) })
	for i := 0; i < min(len(suspects), maxSuspects) && !oneLine && !actsLater(d.variation.source); i++ {
		v, differs := d.variation, false
		v.only = suspects[i].Site
		note := func(e *difference) {
			differs = differs || e.key == d.key || e.warning == d.warning && e.latent == nil && d.latent == nil
		}
		if err := c.checkVariation(r, v, note); err != nil {
			return hooks.Read{}, err
		}
		if differs {
			guilty = suspects[i]
			break
		}
	}
	return guilty, nil
}

// hasFrame reports whether the stack of r has a frame with the prefix.
func hasFrame(r hooks.Read, prefix string) bool {
	return slices.ContainsFunc(r.Stack, func(frame string) bool { return strings.HasPrefix(frame, prefix) })
}

// sites returns the places at which a twin of r reads its source, the latest first. Those of package log come last.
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
			if !r.calls[i].query || i == len(r.calls)-1 {
				sites = append(sites, o.sites...)
			}
		}
		return nil
	})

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

// place returns the innermost line of the user's in the stack of r, such as fees.go:34. Without one, as during the
// initialization of a library, it returns a library's line with its path. It returns "" if there is none either.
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
