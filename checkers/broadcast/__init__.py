"""Properties of causal broadcast, from what clients saw and from the notes of nodes."""
