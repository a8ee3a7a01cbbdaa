"""Histories (what clients observed) and traces (what nodes did): their data types, file formats and recorder.

The top-level modules define the core types. `columnar` stores and pairs events, `io` reads and writes bytes, `formats`
has the file formats, and `loading` combines them to turn a file into a `History`.
"""
