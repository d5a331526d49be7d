"""Labels and training of the scene model. scenivid/weights/scene_model.md gives the commands."""
