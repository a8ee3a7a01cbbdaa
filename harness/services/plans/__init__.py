"""Generates the plans of a service, on the time scale of its own timeouts. `planner.py` joins the parts."""
