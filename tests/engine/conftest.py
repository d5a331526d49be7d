"""The engine is tested on the path that users run."""

import pytest


@pytest.fixture
def style() -> str:
    """A fast built-in model, which runs in OpenVINO."""
    return "aozora"
