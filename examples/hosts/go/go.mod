module upheld

go 1.22 // A module that imports this one cannot declare an older release.
