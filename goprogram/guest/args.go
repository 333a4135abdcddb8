package guest

// programArgs returns os.Args. The builder makes package os call it (args.go in package gobuild), so it runs before
// this package is initialized. The name is the same in all modules, so that no upgrade changes it.
func programArgs() []string { return []string{"program"} }

// linkedArgs keeps the linker from removing programArgs.
var linkedArgs []func() []string

func init() { linkedArgs = append(linkedArgs, programArgs) }
