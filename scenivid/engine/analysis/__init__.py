"""What is known about a source whatever its look, and the store that keeps it from one run to the next."""
