from functools import partial

import pytest
from keyframes.puppets import Animation, parse

from scenivid.perception import people_parser


@pytest.fixture
def animate(tmp_path, monkeypatch):
    """Animates puppets, with the parser that knows them."""
    monkeypatch.setattr(people_parser, "people_parser", lambda *_: parse)
    return partial(Animation, tmp_path)
