"""Training data for the people parser. scenivid/weights/people_parser.md gives the commands."""
