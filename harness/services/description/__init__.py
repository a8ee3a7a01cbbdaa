"""What a service is before it runs: the user's definition, and the layout, files and programs of its nodes."""
