"""A highly available, eventually consistent feed of posts."""
