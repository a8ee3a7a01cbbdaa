"""Code shared by the formats with one event per line: field validation, the reading loop and the line writer."""
