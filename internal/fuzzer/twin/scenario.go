package twin

import "github.com/lockstep-raft/lockstep/internal/gopackage"

func (c *Checker) scenario(d *difference, description string) (s gopackage.Scenario, obstacle string) {
	return s, "a test cannot compare twins"
}
