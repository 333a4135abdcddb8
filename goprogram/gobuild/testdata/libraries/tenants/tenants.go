// Package tenants has a tree for each tenant. The tag migrated changes nested types and moves another, and the tag
// reversed lets the migration of a Job break the order of its tree.
package tenants

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/google/btree"

	"example.com/libraries/tenants/rules"
)

type Store struct{ tenants map[string]Tenant }

// parts has the fields of a Tenant that no version changes.
type parts struct {
	jobs, byMethod *btree.BTreeG[Job]
	ids            *btree.BTreeG[int]
	fold           func(string) string
	rule           any
}

func New() *Store { return &Store{tenants: map[string]Tenant{}} }

func byID(a, b Job) bool { return a.ID < b.ID }

func (j Job) Before(other Job) bool { return j.ID < other.ID }

// Add adds n tenants.
func (s *Store) Add(n int) {
	for range n {
		p := parts{jobs: btree.NewG(2, byID), byMethod: btree.NewG(2, Job.Before), ids: btree.NewG(2, cmp.Less[int]),
			fold: strings.ToUpper, rule: &rules.Newest{N: 3}}
		for id := range 2 {
			p.jobs.ReplaceOrInsert(newJob(id + 1))
			p.byMethod.ReplaceOrInsert(newJob(id + 1))
			p.ids.ReplaceOrInsert(id + 1)
		}
		s.tenants[fmt.Sprint(len(s.tenants))] = newTenant(p)
	}
}

func (s *Store) Show() string {
	t := s.tenants["0"]
	job, _ := t.jobs.Get(Job{ID: 2})
	return fmt.Sprint(t.fold(t.describe()), " ", job.Timeout, t.byMethod.Has(job), t.ids.Has(2), t.rule.(*rules.Newest).N)
}
