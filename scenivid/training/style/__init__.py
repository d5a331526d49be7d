"""`scenivid train style`: trains the U-Net of the built-in styles (`Pyramid`) to imitate any teacher."""
