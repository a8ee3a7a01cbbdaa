"""Byte-level input and output: files and standard streams, compression, text encodings and size limits."""
