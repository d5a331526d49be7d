"""Follows each person through a shot, and gives their skin and hair paints of their own."""
