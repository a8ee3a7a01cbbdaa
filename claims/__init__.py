"""Claims about each system, and the code that tests them."""
