"""Cuts, crops and labels finished results for sharing."""
