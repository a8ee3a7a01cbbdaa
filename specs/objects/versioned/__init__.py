"""The requests, states and semantics of the model `versioned-kv`. The model imports them on first use."""
