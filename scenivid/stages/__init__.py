"""The stages that a frame passes between decoding and encoding, with one folder for each.

The order is `analyse`, `stylize`, `deflicker`, `interpolate`, `finish` and `composite`. Each stage is one
class, which leaves the array operations to a `backend.Backend`.
"""
