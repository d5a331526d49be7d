"""The network of the built-in styles: it flattens a frame from coarse to fine, outlines it and grades it."""
