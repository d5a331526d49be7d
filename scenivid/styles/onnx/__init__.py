"""Runs ONNX networks as styles, and exports styles to ONNX."""
