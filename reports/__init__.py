"""Rendering of verdicts and histories for the terminal and as HTML. All functions are pure.

Several reports share these modules:

- `systems` builds the table of systems for `verify` and its HTML report.
- `diagnosis` shows the exceptions of a command, and the events that never occurred.
- `step_text` describes the steps of a run. `step_terms` gives them the user's names, and `idle_steps` finds those that
  a list can fold, such as heartbeats.
- `saved_text` recognizes the parts of an explanation or a reason in a saved verdict, which has only plain text.
"""
