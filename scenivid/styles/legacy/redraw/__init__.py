"""Former editions of the embedded styles: a small picture is painted, and drawn again at full size."""
