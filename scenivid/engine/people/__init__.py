"""The people of a whole run: the survey, their characters, and the faces that the user has chosen."""
