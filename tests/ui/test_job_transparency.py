"""A job without a format keeps the transparency of its source."""

import pytest
from fastapi.testclient import TestClient
from PIL import Image

from scenivid.ui.server import ServerSettings, build_app


@pytest.mark.parametrize(
    ("source", "opacity", "options", "expected"),
    [
        ("a.apng", 100, {}, "a-cel.webm"),
        ("a.gif", 0, {}, "a-cel.webm"),
        ("a.gif", 255, {}, "a-cel.mp4"),
        ("a.apng", 100, {"format": "mp4"}, "a-cel.mp4"),
    ],
)
def test_the_default_format_keeps_transparency(service, source, opacity, options, expected):
    frames = [Image.new("RGBA", (32, 32), (0, 0, 0, opacity)) for _ in range(2)]
    for index, frame in enumerate(frames):
        frame.paste("red", (8 * index, 0, 8 * index + 8, 8))
    frames[0].save(service.sources.folders[0] / source, save_all=True, append_images=frames[1:], duration=40)
    request = {"source": source, "style": "cel", **options}
    with TestClient(build_app(service, ServerSettings(no_key=True)), base_url="http://127.0.0.1") as client:
        assert client.post("/api/jobs", json=request).json()["result_name"] == expected
        assert expected in client.post("/api/command", json=request).json()["command"]
