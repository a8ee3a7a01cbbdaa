"""Claims about eventual consistency: causal broadcast and CRDTs."""
