package history

// GeneratedCalls is among Header.Parameters if the run itself chose the methods of the user's canisters that it called.
// Such a run has tested nothing if they all returned errors.
var GeneratedCalls = Parameter{Name: "calls", Value: "generated"}

// JudgedCommand is among Header.Parameters if the checks judge the calls of Header.Command too.
var JudgedCommand = Parameter{Name: "the command's calls", Value: "direct, and judged"}
