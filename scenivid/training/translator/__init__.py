"""Training of the paper's translator: its settings, forward passes, losses and training step."""
