module example.com/cases

// make other-go builds this module with the previous Go.
go 1.26
