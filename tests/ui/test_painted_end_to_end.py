"""A painted keyframe in the web UI is propagated, rendered by a real run, and downloaded."""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest
from fake_children import FakeChild, FakeChildren, make_service, wait_until
from fastapi.testclient import TestClient
from paintings import panned, repainted
from PIL import Image
from small_runs import read

from scenivid.cli import main
from scenivid.progress import Meter
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.work.child import Child
from scenivid.ui.work.propagation import propagate_keyframes


class LearningHere(FakeChild):
    """Learns within the test, by a clock that makes it short."""

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        propagate_keyframes(json.loads(self._arguments[1]), Meter(lambda state: None))
        return 0


def begin(arguments: Sequence[str], result: Path, log: Path, lock: Path) -> Child | FakeChild:
    """Learning here, all else in a process of its own."""
    if arguments[0] == "learning":
        return LearningHere(FakeChildren(), list(arguments))
    return Child(arguments, result, log, lock)


def test_a_keyframe_job_finishes_and_resembles_its_keyframe(
    tmp_path: Path,
    own_home: None,
) -> None:
    clip = tmp_path / "clip.mkv"
    with pytest.raises(SystemExit):
        main(
            ["stylize", str(panned(tmp_path / "film", 1, frames=4)), str(clip), "--style", "none", "--quiet"]
        )
    service = make_service(tmp_path, begin)  # type: ignore[arg-type]
    service.queue.start()
    service.tasks.start()
    app = build_app(service, ServerSettings(no_key=True))
    with TestClient(app, base_url="http://127.0.0.1:7860") as client:
        video = client.put("/api/uploads/clip.mkv", content=clip.read_bytes()).json()["name"]
        seen = client.get("/api/frames", params={"source": video, "at": 0.05}).content
        painting = repainted(np.asarray(Image.open(io.BytesIO(seen))))
        _, png = cv2.imencode(".png", painting[..., ::-1])
        image = client.put("/api/uploads/mine.png", content=png.tobytes()).json()["name"]
        expected = {"source": video, "painted": [image]}
        learning = client.post("/api/painted", json=expected).json()["id"]
        wait_until(lambda: client.get(f"/api/previews/{learning}").json()["state"] == "done")
        job = client.post("/api/jobs", json=expected).json()["id"]
        wait_until(lambda: client.get(f"/api/jobs/{job}").json()["state"] in ("done", "failed"))
        (tmp_path / "got.mp4").write_bytes(client.get(f"/api/jobs/{job}/result").content)
    service.queue.close()
    service.tasks.close()
    frames, _ = read(tmp_path / "got.mp4")
    created = frames[2].permute(1, 2, 0).numpy().astype(float)
    before = np.asarray(Image.open(io.BytesIO(seen))).astype(float)
    assert len(frames) == 4 and np.abs(created - painting).mean() < 0.5 * np.abs(created - before).mean()
