module gossip

go 1.22 // A module that declares an old release must build, too.
