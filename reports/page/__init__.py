"""The HTML report: one file with the claims, explanations and diagrams of runs and histories.

`write` assembles it. Each diagram is embedded as data (`drawing`) and drawn by the scripts in this folder when it is
opened. The page loads no external resources, and the same input gives the same bytes.
"""
