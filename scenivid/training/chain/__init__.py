"""The paper's pipeline as one run: StyleGAN2, fine-tuning, pairs, translator and distillation."""
