"""Claims put to the test in every schedule of a small scope, and the results that are kept of it."""
