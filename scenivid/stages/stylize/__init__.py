"""Stylization: by a model or from frames stylized elsewhere, with a reference palette and a guard."""
