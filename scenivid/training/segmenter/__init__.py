"""`scenivid train segmenter`: the sky segmenter, the people parser, and networks like them."""
