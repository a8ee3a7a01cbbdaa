"""Specifications: models of objects, consistency models, protocols and trace mappings."""
