import pytest
from landscapes import by_colour

from scenivid.effects import layers


@pytest.fixture
def segmenter(monkeypatch):
    """Runs find the sky of the synthetic landscapes by its colour."""
    monkeypatch.setattr(layers, "sky_segmenter", lambda: by_colour)
