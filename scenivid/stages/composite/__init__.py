"""The compositing stage, which applies `effects` and transparent keyframes."""
