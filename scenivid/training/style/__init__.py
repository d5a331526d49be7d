"""`scenivid train style`: trains the pyramid network, which the built-in styles use, from any teacher."""
