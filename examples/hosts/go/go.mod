module upheld

go 1.22
