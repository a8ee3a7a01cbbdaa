module racy

go 1.22
