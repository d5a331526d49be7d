"""Infrastructure shared by all training programs: the loop, checkpoints, logs and distributed training."""
