"""The recipe of the scene model's head for the eyes and noses of pets."""
