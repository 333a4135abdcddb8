package codec

// ClockReadsSection names the custom section in which a module declares OwnClockReads. If a query has read the clock
// exactly that often, its answer does not depend on the time. Modules of releases up to 0.10 lack the section.
const ClockReadsSection = "icp:private lockstep:go:clock-reads"

// OwnClockReads is the least number of times that package guest reads the clock in a query: once, to set its watchdog.
// It must never be too high, or a read of the program would go unnoticed.
const OwnClockReads = "1"
