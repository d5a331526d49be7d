"""The measurements behind train/measure_styles.py."""
