module example.com/fuzz-me

go 1.24
