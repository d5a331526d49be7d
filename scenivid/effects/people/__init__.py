"""Anime faces (`layer`) and the person matte of `--only` (`only`)."""
