"""Forwards to `imaging.canvas` until its last importer is updated."""

from scenivid.imaging.canvas import Canvas as Canvas
