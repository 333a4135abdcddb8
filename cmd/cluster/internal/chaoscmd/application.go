package chaoscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/application"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
	"github.com/lockstep-raft/lockstep/testdata"
)

// registerProperties adds the flag that turns the check of properties off.
func (o *ownOptions) registerProperties(c *cobra.Command) {
	c.Flags().BoolVar(&o.noProperties, "no-properties", false,
		"do not check the application's properties: its Boolean queries named invariant_* and at_rest_*")
}

func namesOf(modules []workload.Module) []string {
	return (&workload.Load{Modules: modules}).Canisters()
}

// giveInterfaces reads the Candid interface files of --did and attaches each to its module. With --no-properties, it
// also clears the modules' properties.
func (o *ownOptions) giveInterfaces(c *cobra.Command, modules []workload.Module) error {
	files, err := appproperty.ByModule(o.did, namesOf(modules))
	if err != nil {
		return fmt.Errorf("--did: %w", err)
	}
	for i := range modules {
		m := &modules[i]
		if file := files[m.Name]; file != "" {
			d, err := application.ReadInterface(cli.Files(c), file)
			if err != nil {
				return err
			}
			m.Describe(d)
		}
		if o.noProperties {
			m.Properties = appproperty.Set{}
		}
	}
	return nil
}

// giveArguments sets each module's install argument from --init. The user's modules, whose names are in own, also get
// the environment variables that hold the canisters' principals. principals maps every canister's name to its
// principal.
func (o *ownOptions) giveArguments(modules []workload.Module, own []string, principals map[string]string) error {
	texts, err := appproperty.Inits(o.init, own, principals)
	if err != nil {
		return fmt.Errorf("--init: %w", err)
	}
	for i := range modules {
		m := &modules[i]
		if slices.Contains(own, m.Name) {
			m.Variables = appproperty.Variables(principals)
		}
		text, given := texts[m.Name]
		if !given {
			continue
		}
		var types []*candid.Type
		if m.Interface != nil {
			types = append([]*candid.Type{}, m.Interface.Init...)
		}
		if m.Arg, err = application.Argument(text, types, m.Interface != nil); err != nil {
			if len(own) > 1 {
				return fmt.Errorf("--init of %s: %w", m.Name, err)
			}
			return fmt.Errorf("--init: %w", err)
		}
	}
	return nil
}

// wire works out the principal that each module in all gets on a new cluster, and records it in o.canisters. It then
// sets the install arguments of the user's modules, which may refer to those principals.
func (o *ownOptions) wire(all []workload.Module) error {
	principals := appproperty.Principals(namesOf(all))
	for _, m := range all {
		o.canisters = append(o.canisters,
			chaos.Canister{Name: m.Name, Principal: principals[m.Name], Properties: m.Properties})
	}
	return o.giveArguments(o.read, namesOf(o.read), principals)
}

// canisterLines lists canisters with their principals, properties and ignored methods.
func canisterLines(canisters []chaos.Canister) (lines []string) {
	width := 0
	for _, c := range canisters {
		width = max(width, len(c.Name))
	}
	for _, c := range canisters {
		line := fmt.Sprintf("canister    %-*s  %s  %s", width, c.Name, c.Principal,
			strings.Join(slices.Concat(c.Properties.Invariants, c.Properties.AtRest), ", "))
		lines = append(lines, strings.TrimSpace(line))
		for _, ignored := range c.Properties.Ignored {
			lines = append(lines,
				fmt.Sprintf("ignored     %s.%s is not a property: %s", c.Name, ignored.Method, ignored.Why))
		}
	}
	for i := range lines {
		lines[i] = cli.Escape(lines[i], "")
	}
	return lines
}

// notJudged returns a notice that says why no property of the user's canisters will be checked. It returns "" if some
// will be, or if there are no such canisters.
func (o *ownOptions) notJudged(canisters []chaos.Canister) string {
	judged := slices.ContainsFunc(canisters, func(c chaos.Canister) bool { return c.Properties.Len() > 0 })
	if len(canisters) == 0 || judged && !o.noProperties {
		return ""
	}
	return o.whyNotJudged()
}

func (o *ownOptions) whyNotJudged() string {
	if o.noProperties {
		return "The application was not judged: --no-properties turns that check off."
	}
	return "The application was not judged: it has no Boolean query named invariant_* or at_rest_*."
}

// introduce prints the user's canisters at the start of a command. If none of their properties will be checked, it
// saves a notice to print with each verdict.
func (t *chaosOutput) introduce(o *ownOptions) {
	t.notJudged = o.notJudged(o.canisters)
	if t.json && len(o.canisters) > 0 {
		t.object("canisters", map[string]any{"canisters": o.canisters})
		return
	}
	for _, line := range canisterLines(o.canisters) {
		t.say(line)
	}
}

// sayNotJudged prints the notice that no property of the application was checked, if there is one.
func (t *chaosOutput) sayNotJudged() {
	if t.notJudged != "" {
		t.say(t.notJudged)
	}
}

// arguments sets the install arguments of a run's modules from --init, and normally returns a nil function. But if
// --data holds an existing cluster, the canisters' principals are unknown until that cluster runs. arguments then
// returns a function that the caller must call with the principals; it sets the environment variables and the arguments
// that refer to them.
func (o *runOptions) arguments(modules []workload.Module) (func([]workload.Module, map[string]string) error, error) {
	give := func(modules []workload.Module, principals map[string]string) error {
		return o.own.giveArguments(modules, namesOf(o.own.read), principals)
	}
	existing := chaos.HasCluster(o.data) && len(o.own.read) > 0
	if existing && strings.Contains(strings.Join(o.own.init, " "), "${") {
		return give, nil
	}
	if err := give(modules, appproperty.Principals(namesOf(modules))); err != nil || !existing {
		return nil, err
	}
	return give, nil
}

// builtIn reports whether name is that of a canister bundled with Lockstep.
func builtIn(name string) bool {
	_, _, err := testdata.Canister(name)
	return err == nil
}

// listStored adds to o.canisters each canister of the --data state that has a module in o.read, with the principal that
// it has in that state.
func (o *ownOptions) listStored(contents *fsm.Contents) {
	for _, k := range contents.Canisters {
		if i := slices.IndexFunc(o.read, func(m workload.Module) bool { return m.Name == k.Name }); i >= 0 {
			principal := canister.PrincipalText(systemapi.Principal(uint64(k.ID)))
			o.canisters = append(o.canisters,
				chaos.Canister{Name: k.Name, Principal: principal, Properties: o.read[i].Properties})
		}
	}
}

// propertiesLine returns the line that a drill prints about f, the result of checking the application's properties:
// that all were true, or why none was checked. It returns "" if f is nil, as without --data, or has any other result,
// which the drill's failure reason already reports.
func (o *ownOptions) propertiesLine(f *check.Finding) string {
	switch {
	case f != nil && f.State == check.Unseen:
		return o.whyNotJudged()
	case f != nil && f.State == check.Held:
		return fmt.Sprintf("properties: all %d %s were true", f.Checked, f.Of)
	}
	return ""
}
