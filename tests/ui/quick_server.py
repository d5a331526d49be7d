"""A real server for front-end tests, whose style takes no time: it inverts the colours."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av
import numpy as np
import uvicorn

from scenivid.engine.settings import StylizeSettings
from scenivid.pixels import Clip
from scenivid.progress import Meter
from scenivid.stages.shot_state import ShotState
from scenivid.ui.choices import Choices
from scenivid.ui.face_models import FaceModels
from scenivid.ui.images import encode_jpeg
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.service import UiService
from scenivid.ui.sources import SourceFile, Sources
from scenivid.ui.stills import Still, StillRenderer
from scenivid.ui.storage import Storage
from scenivid.ui.work import latest_frame, tasks
from scenivid.ui.work.background import BackgroundTasks
from scenivid.ui.work.jobs import JobStore
from scenivid.ui.work.preview import VARIANTS, frame_file
from scenivid.ui.work.queue import Queue
from scenivid.video.open import open_video

PREVIEW_FRAMES = 24


class QuickStills(StillRenderer):
    """Stills in opposite colours."""

    def _render(self, clip: Clip, settings: StylizeSettings, *size: object) -> Still:
        return Still(encode_jpeg(clip), encode_jpeg(Clip(_invert(clip.array), clip.pts)))

    def _download_models(self, settings):
        pass

    def _reach_faces(self, *arguments):
        return True

    def _analyse(self, *arguments):
        return ShotState(), 1.0

    def time_frame(self, source: SourceFile, choices: Choices, files) -> tuple[float, tuple[int, int]]:
        return 1.0, (source.height, source.width)


class QuickFaceModels(FaceModels):
    """Always ready, so that no test downloads them."""

    def status(self):
        return {"state": "ready", "error": None}

    def download(self, only):
        return self.status()


class QuickChild:
    """Does in a moment what takes a child its time. While `hold` is set, jobs stay where they are."""

    hold = threading.Event()

    def __init__(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> None:
        self._arguments, self._result = list(arguments), result
        self._stopped = threading.Event()
        self.error: str | None = None

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        kind, values = self._arguments[0], json.loads(self._arguments[1])
        if kind == "stylize":
            progress({"done": 1, "total": 4, "eta_seconds": 3.0})
            if self.hold.is_set():
                self._show_frame(Path(values["source"]))
            while self.hold.is_set():
                if self._stopped.wait(0.02):
                    return 143
            frames = write_inverted(Path(values["source"]), Path(values["output"]))
            self._result.write_text(json.dumps({"frames": frames, "seconds": 1.0, "notes": []}))
        elif kind == "moving":
            preview(values)
        else:
            tasks._TASKS[kind](values, Meter(lambda state: None))
        return 0

    def _show_frame(self, source: Path) -> None:
        """As if the job had reached its fourth frame."""
        with open_video(source, start=Fraction(3, 24)) as reader:
            frame = next(iter(reader.clips(1)))
            latest_frame.write_frame(self._result.parent, Clip(_invert(frame.array), frame.pts), reader.info)

    def stop(self) -> None:
        self._stopped.set()


def _invert(pixels: np.ndarray[Any, Any]) -> np.ndarray[Any, Any]:
    return 255 - pixels


def write_inverted(source: Path, output: Path) -> int:
    """Write the video or image with inverted colours, and return its frame count."""
    count = 0
    with av.open(str(source)) as video, av.open(str(output), "w") as created:
        stream: Any = created.add_stream("png" if output.suffix == ".png" else "libx264", rate=24)
        for frame in video.decode(video=0):
            if not count:
                stream.codec_context.width, stream.codec_context.height = frame.width, frame.height
                stream.codec_context.pix_fmt = "rgb24" if output.suffix == ".png" else "yuv420p"
            painted = av.VideoFrame.from_ndarray(_invert(frame.to_ndarray(format="rgb24")), "rgb24")
            created.mux(stream.encode(painted))
            count += 1
        created.mux(stream.encode())
    return count


def preview(values: dict[str, Any]) -> None:
    """Write one second of a video preview."""
    folder = Path(values["folder"])
    with av.open(values["source"]) as source:
        frames = islice(source.decode(video=0), min(PREVIEW_FRAMES, round(24 * values["seconds"])))
        images = [np.moveaxis(frame.to_ndarray(format="rgb24"), 2, 0)[None] for frame in frames]
    for way in VARIANTS:  # as in `render_preview`, 'without' begins when the others are complete
        (folder / way).mkdir()
        for number, pixels in enumerate(images):
            part = frame_file(folder, way, number).with_suffix(".part")
            part.write_bytes(
                encode_jpeg(Clip(pixels if way == "source" else _invert(pixels), (Fraction(0),)))
            )
            part.replace(frame_file(folder, way, number))


@dataclass(frozen=True)
class QuickServer:
    """One that answers."""

    address: str
    port: int


@contextmanager
def quick_server(home: Path, port: int = 0, **settings: Any) -> Iterator[QuickServer]:
    """A server in a thread of this process, at 127.0.0.1."""
    storage = Storage(home)
    home.mkdir(exist_ok=True)
    queue, tasks = Queue(JobStore(storage), 1, "cpu", spawn=QuickChild), BackgroundTasks(QuickChild)
    service = UiService(storage, Sources(storage), queue, tasks, QuickStills("cpu"), "cpu", QuickFaceModels())
    app = build_app(service, ServerSettings(**settings))
    config = uvicorn.Config(app, log_level="warning", timeout_graceful_shutdown=1)
    with socket.create_server(("127.0.0.1", port)) as listening:
        server = uvicorn.Server(config)
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listening]})
        queue.start()
        tasks.start()
        thread.start()
        found = listening.getsockname()[1]
        try:
            key = f"{app.key}/" if app.key else ""
            yield QuickServer(f"http://127.0.0.1:{found}/{key}", found)
        finally:
            QuickChild.hold.clear()
            server.should_exit = True
            thread.join()
            queue.close()
            tasks.close()
            service.stills.close()
