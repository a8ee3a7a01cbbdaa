module store

go 1.27
