package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// installCode implements install_code: it installs, reinstalls or upgrades a canister's module.
func (q *request) installCode() (Result, error) {
	c, err := installation(q.arg)
	if err != nil {
		return q.bad(err), nil
	}
	return q.onTarget(c)
}

// installation reads the argument of install_code.
func installation(arg candid.Raw) (c command, err error) {
	if err = c.readMode(arg); err == nil {
		c.module, err = blobField(arg, "wasm_module")
	}
	if err == nil {
		c.arg, err = blobField(arg, "arg")
	}
	return c, err
}

// readMode sets the kind of installation (install, reinstall or upgrade) from the field "mode" of arg.
func (c *command) readMode(arg candid.Raw) error {
	mode, err := arg.Field("mode")
	if err == nil {
		err = c.setMode(mode)
	}
	if err != nil {
		return fmt.Errorf("mode: %w", err)
	}
	return nil
}

func (c *command) setMode(mode candid.Raw) error {
	id, options, err := mode.Case()
	if err != nil {
		return err
	}
	switch id {
	case candid.Hash("install"):
		c.kind = KindInstall
	case candid.Hash("reinstall"):
		c.kind = KindReinstall
	case candid.Hash("upgrade"):
		c.kind = KindUpgrade
		return c.setOptions(options)
	default:
		return errors.New("must be install, reinstall or upgrade")
	}
	return nil
}

func (c *command) setOptions(r candid.Raw) error {
	options, given, err := r.Opt()
	if err != nil || !given {
		return err
	}
	for _, part := range []struct {
		name string
		read func(candid.Raw) error
	}{
		{"skip_pre_upgrade", func(v candid.Raw) (err error) { c.options.SkipPreUpgrade, err = v.Bool(); return }},
		{"wasm_memory_persistence", c.setPersistence},
	} {
		field, err := options.Field(part.name)
		if err != nil {
			return err
		}
		value, given, err := field.Opt()
		if err == nil && given {
			err = part.read(value)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
	}
	return nil
}

func (c *command) setPersistence(v candid.Raw) error {
	id, _, err := v.Case()
	switch {
	case err != nil:
		return err
	case id == candid.Hash("keep"):
		c.options.Memory = canister.MemoryKeep
	case id == candid.Hash("replace"):
		c.options.Memory = canister.MemoryReplace
	default:
		return errors.New("must be keep or replace")
	}
	return nil
}

// checkPersistence returns the reason why the upgrade c may not replace the module from with the module to, or "". The
// checks protect a persistent heap from being dropped or misread by mistake. Tools match the texts, which are the
// Internet Computer's.
func (c *command) checkPersistence(from, to *canister.Program) string {
	switch {
	case !c.conforming:
	case c.options.Memory == canister.MemoryByModules && from.KeepMemory:
		return "Missing upgrade option: Enhanced orthogonal persistence requires the `wasm_memory_persistence` " +
			"upgrade option."
	case c.options.Memory == canister.MemoryKeep && !to.KeepMemory:
		return "Invalid upgrade option: The `wasm_memory_persistence: opt Keep` upgrade option requires that the " +
			"new canister module supports enhanced orthogonal persistence."
	}
	return ""
}
