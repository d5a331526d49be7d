"""The report of a data set, as counts, JSON and a self-contained HTML page: what was dropped, and why."""

from __future__ import annotations

import base64
import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from scenivid.errors import count_noun
from scenivid.machine.atomic import write_file
from scenivid.reports import render_page
from scenivid.training.prepare.filtering import REASONS
from scenivid.training.prepare.store import DatasetStore, ImageRecord, SourceRecord

JSON_REPORT = "report.json"
HTML_REPORT = "report.html"
_MAX_THUMBNAILS = 96
"""Maximum number of thumbnails for the kept images, and for each reason for dropping images."""


@dataclass(frozen=True)
class DatasetCounts:
    """The totals of a data set. The field names are the keys of report.json."""

    pictures: int
    """Image files written: squares or whole frames."""
    kept: int
    """Shots and photographs that those come from."""
    dropped: dict[str, int]
    """Dropped shots and photographs by reason, the most frequent first."""
    films: int
    photographs: int
    frames: int
    """Video frames that were read."""
    finished: bool
    """Whether all sources are done."""

    def lines(self) -> list[str]:
        lines = [
            f"{count_noun(self.films, 'video')} ({count_noun(self.frames, 'frame')}) and "
            f"{count_noun(self.photographs, 'photograph')}: "
            f"kept {self.kept} of {self.kept + sum(self.dropped.values())} shots and photographs, "
            f"and wrote {count_noun(self.pictures, 'image')}"
        ]
        width = max((len(reason) for reason in self.dropped), default=0)
        lines += [
            f"  dropped {number:5d}  {reason:{width}}  ({REASONS.get(reason, '')})"
            for reason, number in self.dropped.items()
        ]
        return lines


def write_report(store: DatasetStore, finished: bool, settings: dict[str, Any]) -> DatasetCounts:
    """Write report.json and report.html into the folder.

    Args:
        settings: the recipe, as plain values.

    Raises:
        OutputError: the folder can't be written.
    """
    sources = store.finished_sources.values()
    videos = [_video_summary(store, source) for source in sources if source.film]
    counts = DatasetCounts(
        **_count_records(store.records),
        films=len(videos),
        photographs=len(sources) - len(videos),
        frames=sum(source.frames for source in sources),
        finished=finished,
    )
    data = {**asdict(counts), "sources": videos, "settings": settings}
    write_file(store.out / JSON_REPORT, json.dumps(data, indent=2, ensure_ascii=False) + "\n")
    html = _render(store, counts, videos, settings)
    write_file(store.out / HTML_REPORT, html)
    return counts


def _count_records(records: Sequence[ImageRecord]) -> dict[str, Any]:
    dropped = Counter(record.reason for record in records if record.reason is not None)
    kept, images = len(records) - dropped.total(), sum(len(record.images) for record in records)
    return {"kept": kept, "pictures": images, "dropped": dict(dropped.most_common())}


def _video_summary(store: DatasetStore, video: SourceRecord) -> dict[str, Any]:
    records = store.records_of(video.source)
    counts = {"frames": video.frames, "shots": len(records), **_count_records(records)}
    return {"name": video.source, **counts, "notes": list(video.notes)}


def _render(
    store: DatasetStore, counts: DatasetCounts, videos: list[dict[str, Any]], settings: dict[str, Any]
) -> str:
    groups = [("", "kept", [record for record in store.records if record.reason is None])]
    groups += [
        (reason, REASONS.get(reason, ""), [record for record in store.records if record.reason == reason])
        for reason in counts.dropped
    ]
    largest = max([counts.kept, *counts.dropped.values(), 1])
    return render_page(
        "training/prepare/report.html",
        out=store.out.name,
        counts=counts,
        videos=videos,
        settings=[(key, value) for key, value in settings.items() if not isinstance(value, dict)],
        rules=list(settings.get("rules", {}).items()),
        groups=[
            {
                "reason": reason,
                "about": description,
                "number": len(records),
                "fraction": len(records) / largest,
                "thumbnails": _thumbnails(store.out, records),
            }
            for reason, description, records in groups
        ],
    )


def _thumbnails(out: Path, records: Sequence[ImageRecord]) -> list[dict[str, str]]:
    """Captions and data URLs for up to `_MAX_THUMBNAILS` evenly spaced records."""
    items, count = [], min(len(records), _MAX_THUMBNAILS)
    for record in (records[i * len(records) // count] for i in range(count)):
        caption, path, url = record.source, out / ".thumbs" / record.thumb, ""
        if record.frame is not None:
            caption += f", {record.seconds:.2f} s (frame {record.frame})"
        if record.thumb and path.is_file():
            url = f"data:image/jpeg;base64,{base64.b64encode(path.read_bytes()).decode()}"
        items.append({"caption": caption, "image": url, "detail": record.detail})
    return items
