"""Everything that is copied from the source: audio, subtitles, covers, chapters, timecode and metadata."""
