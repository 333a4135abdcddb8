//go:build linux && amd64

package exact

import "time"

// newScheduler creates a scheduler and its parts, and starts the clock c. Each part has one job, and points only to
// parts that are created before it. The one call in the other direction is stepper.dispatch.
func newScheduler(c *clock, o Options) *scheduler {
	light := o.Light && !o.Orders
	m := &mode{seed: o.Seed, sealed: o.Sealed, fakePID: o.FakePID, calm: o.Calm || o.Sealed, wantsLight: light,
		full: !light}
	sc := &scheduler{mode: m, clock: c, procs: new(processTable), progress: new(progress), warnings: new(warnings),
		journal: &journal{clock: c, to: o.Journal}, orders: new(orders), idle: new(idlePeriod)}
	if o.Orders {
		*sc.orders = newOrders(o)
	}

	c.seedRandom(o.Seed)
	c.pace = usualPace
	if light {
		c.pace = lightPace
	}
	c.resetAtCall()

	sc.addKernelParts(o)
	sc.addGoParts(o)
	return sc
}

// addKernelParts creates the parts that stand in for the kernel's scheduler, and that emulate or observe system calls.
func (sc *scheduler) addKernelParts(o Options) {
	m, c := sc.mode, sc.clock
	sc.queue = &runQueue{clock: c, procs: sc.procs, delays: &sc.orders.delays}
	sc.sysmon = &sysmonDriver{clock: c, procs: sc.procs, queue: sc.queue}
	sc.futexes = &futexes{clock: c, queue: sc.queue}
	sc.signals = &signals{clock: c, queue: sc.queue}
	sc.lifecycle = &lifecycle{mode: m, clock: c, procs: sc.procs, progress: sc.progress, warnings: sc.warnings,
		queue: sc.queue, futexes: sc.futexes, signals: sc.signals}

	sc.external = &externalWaits{mode: m, clock: c, procs: sc.procs, warnings: sc.warnings, queue: sc.queue}
	sc.network = &network{mode: m, warnings: sc.warnings, external: sc.external, wanted: o.PrivateNetwork,
		ports: newPortNumbers(o.Seed), paths: map[string]bool{}}
	sc.poller = &poller{mode: m, clock: c, progress: sc.progress, queue: sc.queue, sysmon: sc.sysmon,
		network: sc.network}
	sc.emulator = &emulator{mode: m, clock: c, orders: sc.orders, queue: sc.queue, sysmon: sc.sysmon,
		futexes: sc.futexes, network: sc.network, poller: sc.poller, signals: sc.signals, lifecycle: sc.lifecycle}
	sc.light = &lightRunner{clock: c, procs: sc.procs, warnings: sc.warnings, queue: sc.queue, poller: sc.poller,
		lifecycle: sc.lifecycle, emulator: sc.emulator}

	sc.files = &fileClock{clock: c, procs: sc.procs}
	sc.auditor = &callAuditor{mode: m, procs: sc.procs, progress: sc.progress, warnings: sc.warnings,
		external: sc.external, files: sc.files}
	sc.observation = &observation{progress: sc.progress, files: sc.files, observer: o.Observer}
}

// addGoParts creates the parts that patch and inspect the code of a Go program, and the loader, which sets up all
// parts for each program.
func (sc *scheduler) addGoParts(o Options) {
	m, c := sc.mode, sc.clock
	sc.patcher = &patcher{mode: m, orders: sc.orders}
	sc.stepper = &stepper{progress: sc.progress, lifecycle: sc.lifecycle, patcher: sc.patcher, dispatch: sc.handleStop}
	sc.spins = &spinDetector{mode: m, clock: c, procs: sc.procs, progress: sc.progress, journal: sc.journal,
		warnings: sc.warnings, queue: sc.queue, sysmon: sc.sysmon, stepper: sc.stepper}
	sc.tests = &testSeeder{mode: m, clock: c, procs: sc.procs, progress: sc.progress, journal: sc.journal,
		orders: sc.orders, laps: &sc.spins.laps, queue: sc.queue, wanted: o.Tests}
	sc.explorer = &explorer{clock: c, progress: sc.progress, journal: sc.journal, orders: sc.orders, queue: sc.queue,
		sysmon: sc.sysmon, emulator: sc.emulator, stepper: sc.stepper, tests: sc.tests}

	sc.hangs = &hangDetector{clock: c, procs: sc.procs, progress: sc.progress, orders: sc.orders, idle: sc.idle,
		queue: sc.queue, sysmon: sc.sysmon, external: sc.external, network: sc.network, lifecycle: sc.lifecycle,
		tests: sc.tests, detectsDeadlocks: o.Deadlocks}
	if o.Limit > 0 {
		sc.hangs.limit = time.Now().Add(o.Limit)
	}
	sc.leaks = &leakCheck{progress: sc.progress, tests: sc.tests, hang: sc.hangs, wanted: o.Leaks}

	sc.loader = &loader{mode: m, clock: c, procs: sc.procs, warnings: sc.warnings, orders: sc.orders,
		network: sc.network, lifecycle: sc.lifecycle, observation: sc.observation, patcher: sc.patcher, tests: sc.tests,
		hang: sc.hangs, leaks: sc.leaks, light: sc.light}
}
