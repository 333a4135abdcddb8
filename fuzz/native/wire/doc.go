// Package wire has what Lockstep exchanges with a user's native test binary, through files in its folder. Both sides
// come from one build of Lockstep, so the formats have no version, and are never stored.
//
// Arguments and replies are in Candid, as in a module. So a native call gets exactly the values that its replay gets.
package wire
