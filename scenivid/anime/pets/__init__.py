"""The artwork of the eyes, noses and mouths of pets."""
