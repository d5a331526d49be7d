"""Decides which of a source's tracks, attachments and tags may be copied into a result."""
