"""Tabular formats, in which a row is an event or a whole operation: CSV, JSON records, logfmt and data frames."""
