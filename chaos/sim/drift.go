package sim

import "time"

type clockDrift struct {
	start    time.Time
	duration time.Duration
	total    time.Duration
}

func (m *member) currentSkew() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d := m.drift; d != nil {
		share := min(float64(time.Since(d.start))/float64(d.duration), 1)
		return m.skew + time.Duration(share*float64(d.total))
	}
	return m.skew
}

// advanceClocks advances every replica's clock to at least the time of the newest round. Round time never goes back, so
// after a leader's clock has jumped ahead, round time would stand still and no timer would fire until the clocks catch
// up.
func (c *cluster) advanceClocks() {
	newest := c.log.newestTime(c.startTime)
	for _, m := range c.members {
		m.mu.Lock()
		m.drift = nil
		m.skew = max(m.skew, time.Until(newest))
		m.mu.Unlock()
	}
}
