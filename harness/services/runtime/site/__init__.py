"""The folder that a container's real Python interpreter gets on its path, so that it imports `sitecustomize`."""
