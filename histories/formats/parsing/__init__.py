"""Parsers for the values inside a history file: EDN, table cells, column names, timestamps and status words."""
