"""What a machine with a GPU can do."""
