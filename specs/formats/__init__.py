"""Readers for the files of other specification tools: ITF traces and TLC's state graphs."""
