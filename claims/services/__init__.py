"""The system and the claim that test a `Service`."""
