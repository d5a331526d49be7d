"""The engine is tested on the path that users run."""

import pytest

from scenivid.engine import StylizeSettings


@pytest.fixture
def style() -> str:
    """The default style: a built-in model, which runs in OpenVINO."""
    return StylizeSettings().style
