"""Follows each person through a shot, for `anime.faces` and `anime.paints`."""
