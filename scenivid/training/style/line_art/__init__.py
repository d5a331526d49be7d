"""The teacher of `ink`: line art from a learned pencil sketch."""
