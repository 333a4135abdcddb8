package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// refusal collects the reasons why a saved state cannot be loaded. Each attempt at an upgrade costs the user a build,
// so Load goes on after a reason, and reports all at once.
type refusal struct {
	reasons []reason
	seen    map[reasonKey]bool
	// migrated has the saved state's own fields that a migration would have to name, or false for those that it could
	// not read either. outdated has the saved structs that the new version defines differently.
	migrated map[*field]bool
	outdated map[*shape]bool
	// changedStructs has the structs inside the state whose own migrations could read their refused fields.
	changedStructs []*changedStruct
	// aliases has the declarations that would keep the names of the saved types that the new version lacks.
	aliases  []string
	failures int // of whole objects
}

type reason struct {
	text string
	// drop is the name after //lockstep:drop that accepts the loss, if any.
	drop string
	// discards is set if the loss is the data of a field, and variable if it is that of a package variable.
	discards, variable bool
}

type reasonKey struct{ label, format string }

// maxFailures ends a Load in which every object fails. Each failure costs a panic.
const maxFailures = 100

// addReason adds a reason about the field label, unless it has one with that format. The label is the format's first
// operand.
func (r *refusal) addReason(kind reason, label, format string, args ...any) {
	if key := (reasonKey{label, format}); !r.seen[key] {
		r.seen[key] = true
		kind.text = fmt.Sprintf(format, append([]any{label}, args...)...)
		r.reasons = append(r.reasons, kind)
	}
}

// refuse adds a reason that only an edit of the new version or another state removes.
func (l *loader) refuse(label, format string, args ...any) {
	l.addReason(reason{}, label, format, args...)
}

// refuseLost adds a reason about a field whose data was not saved, and can only be discarded.
func (l *loader) refuseLost(m member, format string, args ...any) {
	label := l.dropName(m)
	if label == rootField.label {
		l.refuse(label, format+", and only MarshalBinary and UnmarshalBinary in the old version could have kept it", args...)
		return
	}
	l.addReason(reason{drop: label, discards: true}, label, format, args...)
}

// refuseSaved is like refuseLost, for data that a migration can read.
func (l *loader) refuseSaved(m member, format string, args ...any) {
	l.needsMigration()
	l.refuseLost(m, format, args...)
}

// needsMigration notes that a migration could read the value that is being loaded.
func (l *loader) needsMigration() {
	if _, judged := l.migrated[l.top]; !judged && l.top != nil {
		l.migrated[l.top] = true
	}
}

// refuseLosses adds a reason for each loss that the program does not accept.
func (l *loader) refuseLosses(losses ...loss) {
	for _, lost := range losses {
		if l.isHarmless(lost) {
			continue
		}
		for _, m := range l.membersOf(lost) {
			name := l.dropName(m)
			if key := (reasonKey{label: name}); !l.seen[key] && !l.drops(m) {
				l.seen[key] = true
				if l.restartMetrics(l.config.Metrics.libraryOfLoss(lost)) {
					continue
				}
				l.reasons = append(l.reasons, reason{text: lost.String(), drop: name, variable: lost.kind != other})
			}
		}
	}
}

// refuseRetyped refuses the retyped fields that a conversion reaches, also those without values. isState reports
// whether it converts the state itself.
func (l *loader) refuseRetyped(root *conversion, isState bool) {
	seen := map[*conversion]bool{}
	var visit func(c *conversion)
	visit = func(c *conversion) {
		if c == nil || seen[c] {
			return
		}
		seen[c] = true

		visit(c.key)
		visit(c.elem)
		for i := range c.fields {
			f := &c.fields[i]
			if c == root && isState {
				l.top = f.from
			}
			if f.retyped != nil {
				l.refuseField(c, f)
			}
			visit(f.convert)
		}
	}

	if isState {
		l.top = &rootField
	}
	visit(root)
}

// refuseField refuses a saved field of a struct that c converts, which is retyped or removed.
func (l *loader) refuseField(c *conversion, f *fieldConversion) {
	if f.retyped == nil {
		l.refuseRemoved(c, f, "holds data")
		return
	}
	l.adviseMigration(c, f.from)
	l.refuseLost(member{c.to.pkg, f.retyped.label}, "%s had the type %v, and now has the type %v",
		f.from.shape, f.retyped.shape)
}

// refuseRemoved refuses a saved field that the struct of c lacks. evidence says why the field matters.
func (l *loader) refuseRemoved(c *conversion, f *fieldConversion, evidence string) {
	l.adviseMigration(c, f.from)
	l.refuseLost(member{l.savedPackage(c), f.from.label}, "%s %s, but the new version does not save such a field%s",
		evidence, l.renameHint(c, f.from))
}

// attempt calls load, and reports whether it has returned. It turns a failure into a reason, unless the input is
// corrupt or the program has a bug.
func (l *loader) attempt(load func()) bool {
	err := func() (err error) {
		defer catch(&err)
		load()
		return nil
	}()
	if err == nil {
		return true
	}

	// An unmarshaler may have failed for want of a value that was refused.
	isBug := errors.As(err, new(MarshalerError))
	if errors.Is(err, errCorrupt) || isBug && len(l.reasons) == 0 {
		panic(failure{err})
	}
	if !isBug {
		l.needsMigration()
		l.refuse(err.Error(), "%s")
	}

	l.nesting = 0
	if l.failures++; l.failures == maxFailures {
		l.conclude()
	}
	return false
}

// conclude fails if there is a reason.
func (l *loader) conclude() {
	if len(l.reasons) > 0 {
		panic(failure{&Refusal{reasons: l.reasons, migration: l.migrationAdvice()}})
	}
}

// Refusal is the error of a Load that would lose data.
type Refusal struct {
	reasons   []reason
	migration advice
}

// advice tells how to write migrations: text, followed by Go source. It is zero if none would help.
type advice struct{ text, types string }

// Error returns all reasons, then the migration that would keep the data, and last the line that would discard it.
func (r *Refusal) Error() string { return r.format(len(r.reasons), r.migration.types) }

// Abridged is like Error, but leaves out reasons, and then the old types, to stay within limit bytes. The note takes
// the place of what is left out.
func (r *Refusal) Abridged(limit int, note string) string {
	if text := r.Error(); len(text) <= limit {
		return text
	}

	text := ""
	for _, types := range []string{r.migration.types, "…"} {
		for listed := len(r.reasons); listed > 0; listed-- {
			if text = note + r.format(listed, types); len(text) <= limit {
				return text
			}
		}
	}
	return text
}

// format returns the text with the given number of reasons.
func (r *Refusal) format(listed int, types string) string {
	var texts, names []string
	discards, variables := false, false
	for _, reason := range r.reasons[:listed] {
		texts = append(texts, reason.text)
		if reason.drop != "" && !slices.Contains(names, reason.drop) {
			names = append(names, reason.drop)
		}
		discards = discards || reason.discards
		variables = variables || reason.variable
	}
	if left := len(r.reasons) - listed; left > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", left))
	}

	text := strings.Join(texts, "; ")
	if variables {
		text += ". An upgrade initializes package variables anew, so keep such data in fields of the state"
	}
	if r.migration.text != "" {
		text += ". " + r.migration.text + types
	}
	switch {
	case discards:
		text += ". To discard that data for good, write this line in the new version: //lockstep:drop "
	case len(names) > 0:
		text += ". To accept the loss, write this line in the new version: //lockstep:drop "
	}
	return text + strings.Join(names, " ")
}
