"""Baselines, artificial flicker and synthetic clips for eval/compare_deflickering.py."""
