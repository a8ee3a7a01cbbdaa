"""Orders among more clients than a search or a repair can take. A sweep finds orders, and refutes nothing.

A *guess* is what the object may hold after some operations. Those with the least *risk* are carried through the history: a beam search.
Where none is left, it goes back, and carries more. The weights of the risks were tuned on generated histories; a poor one may leave a
history undecided, and never makes a verdict wrong.
"""
