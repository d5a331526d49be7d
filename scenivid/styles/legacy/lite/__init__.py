"""What `scenivid train lite` makes, and the first editions of the embedded styles."""
