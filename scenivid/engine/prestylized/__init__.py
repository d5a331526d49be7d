"""Films whose frames were painted elsewhere: they take the place of a style."""
