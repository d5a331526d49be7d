"""The hands near a head: their landmarks, and their filmed outlines."""
