"""The values of a specification: how they are compared, sent, shown and saved."""
