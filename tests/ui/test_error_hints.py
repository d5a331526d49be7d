"""Errors in the page's words."""

from __future__ import annotations

from pathlib import Path

import pytest
from fake_children import FakeChildren, wait_until

from scenivid.errors import RESTART_ADVICE, InputError
from scenivid.ui.choices import Choices
from scenivid.ui.error_hints import explain_error
from scenivid.ui.service import UiService
from scenivid.video.open import open_video


@pytest.mark.parametrize(
    ("error", "text", "labels"),
    [
        ("a.mp4: damaged: frame 9 of 20 (at 0.533 s) can't be decoded; the 8 before it can"
         " (add --duration 0.533, or pass over it with --on-error skip)",
         "a.mp4: damaged: frame 9 of 20 (at 0.533 s) can't be decoded; the 8 before it can",
         ["Use the first 0.5 s", "Skip damaged frames"]),
        ("a.mp4: damaged: a packet can't be decoded; pass over it with --on-error skip",
         "a.mp4: damaged: a packet can't be decoded", ["Skip damaged frames"]),
        ("out of memory: use a smaller --batch or --tile, or --device cpu", "out of memory",
         ["Stylize at 360p"]),
        (f"x is damaged: {RESTART_ADVICE} (bad magic)", "x is damaged", ["Start over"]),
        ("a.mp4: not a video file", "a.mp4: not a video file", []),
    ],
)  # fmt: skip
def test_options_become_buttons(error: str, text: str, labels: list[str]) -> None:
    found = explain_error(error)
    assert (found.text, [offer["label"] for offer in found.offers]) == (text, labels)


def test_the_advice_for_a_truncated_file_is_offered(tmp_path: Path, clip: Path) -> None:
    """The reader's own words, so that neither changes without the other."""
    part = tmp_path / "part.mkv"
    part.write_bytes(clip.read_bytes()[: clip.stat().st_size // 2])
    with pytest.raises(InputError) as error, open_video(part) as reader:
        list(reader.clips(1))
    found = explain_error(str(error.value))
    assert "--" not in found.text
    assert found.offers[0]["label"].startswith("Use the first")


def test_an_offer_gives_a_job_that_goes_well(service: UiService, clip: Path, children: FakeChildren) -> None:
    (service.sources.folders[0] / "in.mkv").write_bytes(clip.read_bytes())
    children.error = "damaged; add --duration 0.2, or pass over what is damaged with --on-error skip"
    source = service.sources.find("me", "in.mkv")
    job = service.queue.submit("me", source, Choices(start=0.1))
    wait_until(lambda: service.queue.get("me", job.id).state == "failed")
    shown = service.queue.jobs.as_json(service.queue.get("me", job.id))
    assert (shown["error"], shown["offers"][0]["settings"]) == ("damaged", {"duration": 0.2})
    again = service.queue.submit("me", source, Choices(on_error="skip"))
    children.wait_for(2)
    assert children.settings(1).on_error == "skip"
    assert "--on-error skip" in again.command
