module gossip

go 1.22
