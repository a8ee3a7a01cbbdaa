"""The meaning of statuses, errors and flags, for all formats alike. Readers only decode these fields.

`words` has the vocabulary, `decision` combines the fields of one operation, and `events` deals with events that also
have an explicit type.
"""
