"""Entry point for `python -m upheld`."""

from .cli import main

if __name__ == "__main__":
    main()
