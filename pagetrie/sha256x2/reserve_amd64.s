//go:build amd64 && !purego

// func reserve()
// The assembler's check for room on the stack is all that it does.
TEXT ·reserve(SB), 0, $2048-0
	RET
