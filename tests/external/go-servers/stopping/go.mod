module stopping

go 1.27
