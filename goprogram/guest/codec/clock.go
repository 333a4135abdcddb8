package codec

// OwnClockReads is the least number of times that package guest reads the clock in a query: once, to set its watchdog.
// It must never be too high, or a read of the program would go unnoticed.
const OwnClockReads = "1"
