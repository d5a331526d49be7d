"""Turns a line-art model's colours and outline map into a drawing; `steps` lists how."""
