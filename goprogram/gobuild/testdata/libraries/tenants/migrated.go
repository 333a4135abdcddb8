//go:build migrated

package tenants

import (
	"fmt"
	"time"
)

type Tenant struct {
	parts
	webhooks []string
	owner    latest[string]
}

//lockstep:migrate 1
func (t *Tenant) migrate(old *struct{ webhook string }) error {
	t.webhooks = []string{old.webhook}
	return nil
}

type Job struct {
	ID      int
	Timeout time.Duration
}

var direction = 1

//lockstep:migrate 1
func (j *Job) migrate(old *struct{ Timeout int }) error {
	j.ID *= direction
	j.Timeout = time.Duration(old.Timeout) * time.Second
	return nil
}

type latest[T any] struct{ values []T }

//lockstep:migrate 1
func (l *latest[T]) migrate(old *struct{ value T }) error {
	l.values = append(l.values, old.value)
	return nil
}

func newTenant(p parts) Tenant { return Tenant{p, []string{"hook"}, latest[string]{[]string{"ann"}}} }

func newJob(id int) Job { return Job{id, time.Duration(id) * time.Second} }

func (t Tenant) describe() string { return fmt.Sprint(t.webhooks, t.owner.values) }
