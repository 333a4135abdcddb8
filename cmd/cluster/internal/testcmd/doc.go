// Package testcmd has what the commands run, chaos, drill and fuzz share.
//
//	the flags that name the user's programs, and their lines     application_flags.go, application_output.go
//	--junit and --shard, also for a command that is refused      junit.go, shard.go, refusal.go
//	the story of a false property, and its native test           diagnosis.go, nativetest.go
//	the commands that repeat a run, and exit codes               commandline.go, exit.go
package testcmd
