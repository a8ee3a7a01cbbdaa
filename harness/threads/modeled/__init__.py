"""Tests an object against a model."""
