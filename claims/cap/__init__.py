"""Claims about the CAP theorem and the systems of that chapter."""
