// Package drillreport presents the results of `cluster drill`: as text, as one HTML page, as JSON, and as JUnit cases.
//
//	drill.Result ──▶ rows ──▶ Report.PrintDrill, Report.WritePage, Report.Case
//	all results  ──▶ Report.Verdict, Report.Sentence ──▶ Report.PrintSummary, Report.WritePage, the exit code
//	raftdrill.Result ──▶ Raft, which does the same for `cluster drill raft`
//
// The text and the page show the same rows. Text from canisters is escaped on the page, and never starts a line of the
// output, where it could be mistaken for a verdict.
package drillreport
