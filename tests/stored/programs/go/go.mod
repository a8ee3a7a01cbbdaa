module promises

go 1.24
