module stopping

go 1.24
