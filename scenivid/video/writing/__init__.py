"""Writers for video files, images and pipes."""
