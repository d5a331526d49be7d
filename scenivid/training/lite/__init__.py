"""`scenivid train lite`: trains a lite network on pairs from the procedural painter or from a teacher."""
