"""The lattice of consistency models as data: axioms, anomalies, models and implications."""
