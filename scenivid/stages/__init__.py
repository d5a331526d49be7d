"""What happens to a frame between decoding and encoding, with one folder for each stage.

The order is `analyse`, `stylize`, `deflicker`, `interpolate`, `finish` and `composite`. On the CPU, frames
pass one by one as planes (`frame`), and the stage is in the folder's `stage.py`. On CUDA they pass in batches
(`tensors`).
"""
