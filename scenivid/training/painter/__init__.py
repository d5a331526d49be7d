"""The procedural painter, which generates the training targets of the lite networks."""
