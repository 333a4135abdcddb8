package client

// The generator writes these declarations for each program, and does not copy this file.

const DefaultProgram = "app"

var sentinels map[string]error
