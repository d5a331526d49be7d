"""`scenivid train data`: builds a data set of square crops from videos and photographs."""
