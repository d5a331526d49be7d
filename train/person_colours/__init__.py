"""Labels and training of the person colour model; scenivid/weights/person_colours.md gives the commands."""
