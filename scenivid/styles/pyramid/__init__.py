"""The embedded styles: a frame painted from coarse to fine, with lines, in the colour grade of a look."""
