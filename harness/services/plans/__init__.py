"""Generates the plans of a service, on the time scale of its own timeouts. `drawing.py` joins the parts."""
