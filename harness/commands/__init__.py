"""What simulated and real servers share: the description of a cluster, its placeholders, and calls to its functions.

Every simulated machine imports from here, so these modules must not import the simulator or the checkers.
"""
