"""The systems that the guide uses to illustrate the CAP theorem."""
