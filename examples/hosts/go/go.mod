module upheld

go 1.22 // A module that requires this one cannot declare an older release.
