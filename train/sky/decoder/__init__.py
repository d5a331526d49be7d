"""Trains the scene model's decoder for the sky. scenivid/weights/scene_model.md describes the recipe."""
