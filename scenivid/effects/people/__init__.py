"""People as anime characters: tracking, character sheets, drawing, and the person matte."""
