package plan

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// value prints and parses one key=value field of a line. A zero value prints as "" and is omitted.
type value struct {
	key   Key
	means string // the value's syntax for help: a placeholder or a choice of words
	print func() string
	parse func(string) error
}

func intValue(key Key, p *int, least, most int) value {
	return value{key, "NUMBER", func() string {
		if *p == 0 {
			return ""
		}
		return strconv.Itoa(*p)
	}, func(text string) error {
		n, err := strconv.Atoi(text)
		if err != nil || n < least || n > most || strconv.Itoa(n) != text {
			return fmt.Errorf("%s=%s: write a whole number from %d to %d", key, clip(text), least, most)
		}
		*p = n
		return nil
	}}
}

func seedValue(key Key, p *uint64) value {
	return value{key, "NUMBER", func() string {
		if *p == 0 {
			return ""
		}
		return strconv.FormatUint(*p, 10)
	}, func(text string) error {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%s=%s: write a whole number below 2^64", key, clip(text))
		}
		*p = n
		return nil
	}}
}

// numberValue returns a field that holds a number from 0 to most, such as a fraction or a rate.
func numberValue(key Key, p *float64, most float64) value {
	return value{key, "NUMBER", func() string {
		if *p == 0 {
			return ""
		}
		return strconv.FormatFloat(*p, 'g', -1, 64)
	}, func(text string) error {
		x, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(x) || x < 0 || x > most {
			return fmt.Errorf("%s=%s: write a number from 0 to %g", key, clip(text), most)
		}
		*p = x + 0 // -0 is 0
		return nil
	}}
}

func timeValue(key Key, p *time.Duration, least, most time.Duration) value {
	return value{key, "TIME", func() string {
		if *p == 0 {
			return ""
		}
		return p.String()
	}, func(text string) error {
		d, err := time.ParseDuration(text)
		if err != nil || d < least || d > most {
			return fmt.Errorf("%s=%s: write a duration from %v to %v, such as 1.5s or 20ms", key, clip(text), least, most)
		}
		*p = d
		return nil
	}}
}

// nameValue returns a field that holds a name of letters, digits, '-', '_' and '.'. This package does not interpret the
// name.
func nameValue(key Key, p *string) value {
	return value{key, "NAME", func() string { return *p }, func(text string) error {
		if !isName(text) {
			return fmt.Errorf("%s=%s: write a name of letters, digits and -_. (64 at most)", key, clip(text))
		}
		*p = text
		return nil
	}}
}

func isName(text string) bool {
	for _, r := range text {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '.') {
			return false
		}
	}
	return text != "" && len(text) <= 64
}

// knobsValue returns a field that holds NAME:NUMBER pairs, separated by commas. This package does not interpret them.
func knobsValue(key Key, p *string) value {
	return value{key, "NAME:NUMBER,...", func() string { return *p }, func(text string) error {
		for pair := range strings.SplitSeq(text, ",") {
			name, number, _ := strings.Cut(pair, ":")
			if n, err := strconv.Atoi(number); err != nil || strconv.Itoa(n) != number || !isName(name) {
				return fmt.Errorf("%s=%s: write pairs of a name and a whole number, such as overlays:3,batch:2", key,
					clip(text))
			}
		}
		*p = text
		return nil
	}}
}

// switchValue returns the value of a boolean field, which is written as "on" or "off".
func switchValue(key Key, p *bool) value {
	return value{key, "on|off", func() string {
		if *p {
			return "on"
		}
		return ""
	}, func(text string) error {
		if text != "on" && text != "off" {
			return fmt.Errorf("%s=%s: write on or off", key, clip(text))
		}
		*p = text == "on"
		return nil
	}}
}

// wordValue returns a field that holds one of the given words.
func wordValue[S ~string](key Key, p *S, words []S) value {
	return value{key, joinWith(words, "|"), func() string { return string(*p) }, func(text string) error {
		if !slices.Contains(words, S(text)) {
			return fmt.Errorf("%s=%s: write one of %s", key, clip(text), join(words))
		}
		*p = S(text)
		return nil
	}}
}

func targetValue(key Key, p *Target) value {
	return value{key, "REPLICAS", func() string { return p.String() }, func(text string) error {
		t, err := parseTarget(text)
		if err != nil {
			return fmt.Errorf("%s=: %w", key, err)
		}
		*p = t
		return nil
	}}
}

func kindsValue(key Key, p *[]Kind) value {
	return value{key, "KIND,...", func() string { return joinWith(*p, ",") }, func(text string) error {
		kinds, err := parseKinds(text)
		if err != nil {
			return fmt.Errorf("%s=: %w", key, err)
		}
		*p = kinds
		return nil
	}}
}

func (d *Drawn) values() []value {
	return []value{numberValue("wild", &d.Wild, 1), kindsValue("kinds", &d.Kinds)}
}

func (t *Time) values() []value {
	return []value{timeValue("run", &t.Run, time.Millisecond, MaxTime), timeValue("quiet", &t.Quiet, 0, MaxTime),
		timeValue("window", &t.Window, 0, MaxTime)}
}

func (c *Cluster) values() []value {
	return []value{timeValue("election", &c.Election, time.Millisecond, time.Hour), switchValue("tls", &c.TLS),
		timeValue("checkpoint-delay", &c.CheckpointDelay, 0, time.Minute)}
}

func (o *Options) values() []value {
	return []value{
		nameValue("tracker", &o.Tracker), nameValue("opt", &o.Opt),
		wordValue("store", &o.Store, []string{"bolt", "wal"}),
		intValue("workers", &o.Workers, 1, 1024), intValue("procs", &o.Procs, 1, 1024),
		intValue("files", &o.Files, 256, 1<<20),
		intValue("checkpoint", &o.Checkpoint, 1, 1<<30), intValue("kept", &o.Kept, 2, 64), intValue("trailing", &o.Trailing, 1, 1<<30),
		intValue("messages", &o.Messages, 1, 65536), intValue("bytes", &o.Bytes, 1, 1<<27), intValue("inflight", &o.Inflight, 1, 64),
		intValue("append", &o.Append, 1, 1024), knobsValue("knobs", &o.Knobs),
	}
}

func (w *Workload) values() []value {
	return []value{
		nameValue("name", &w.Name), seedValue("seed", &w.Seed),
		intValue("clients", &w.Clients, 1, 10_000), intValue("operations", &w.Operations, 0, 1<<40),
		numberValue("rate", &w.Rate, 1e9), numberValue("queries", &w.Queries, 1), numberValue("stale", &w.Stale, 1),
		numberValue("duplicates", &w.Duplicates, 1), numberValue("sessions", &w.Sessions, 1),
		numberValue("streams", &w.Streams, 1), numberValue("library", &w.Library, 1),
		numberValue("inspections", &w.Inspections, 1000), intValue("burst", &w.Burst, 0, 1000),
		wordValue("answers", &w.Answers, []string{"recorded", "all"}), timesValue("upgrades", &w.Upgrades),
	}
}

// values returns all fields that can follow a fault's kind, in text order. specs defines which ones a kind accepts.
func (f *Fault) values() []value {
	spec, _ := SpecOf(f.Kind)
	return []value{
		targetValue("nodes", &f.Nodes), targetValue("to", &f.To),
		wordValue("mode", &f.Mode, spec.Modes), wordValue("power", &f.Power, []Power{Kept, Lost, Torn}),
		wordValue("op", &f.Op, []Op{OpAppend, OpTruncate, OpVote, OpRead, OpCheckpoint, OpReplace, OpOpen}),
		f.partValue(),
		numberValue("rate", &f.Rate, 1), timeValue("delay", &f.Delay, 0, time.Hour), timeValue("jitter", &f.Jitter, 0, time.Hour),
		timeValue("gap", &f.Gap, 0, time.Hour), timeValue("skew", &f.Skew, -MaxTime, MaxTime),
		intValue("bytes", &f.Bytes, 0, 1<<40), intValue("after", &f.After, 0, 1<<30),
		wordValue("until", &f.Until, []Until{Compacted, Diverged}), intValue("shift", &f.Shift, 0, MaxReplicas),
		wordValue("when", &f.When, Moments()), timeValue("lag", &f.Lag, 0, time.Hour),
		timeValue("lasts", &f.Lasts, 0, mostFor), wordValue("ends", &f.Ends, Moments()),
	}
}
