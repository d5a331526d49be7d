"""Turns a line-art model's colours and outline map into a drawing: exposure, flat colours and strokes."""
