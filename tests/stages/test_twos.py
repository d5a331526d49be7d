"""Drawings are held while the camera moves on, and every kind of run gives the same bytes."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
import scenes
from shots_clip import check_resumed_and_split_runs, make_video
from small_runs import random_settings
from test_frame_selection import Negative

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine import session as session
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.stream import frames
from scenivid.errors import ConfigError
from scenivid.pixels import Clip
from scenivid.stages.frame import Frame
from scenivid.stages.interpolate.hold import hold_drawing
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.shots import SegmentLengths

pytestmark = pytest.mark.torch
TWOS = StylizeSettings("aozora", twos=True, device="cpu")
PAN, WALK, SIDE, TOP = 3, 5, 40, 60


def walk(count: int) -> list[np.ndarray]:
    """A camera that pans, and a bright square that moves the other way."""
    shot = (scenes.pan(count, 160, 240, PAN) * 120).permute(0, 2, 3, 1).numpy().astype(np.uint8)
    for t, frame in enumerate(shot):
        frame[TOP : TOP + SIDE, 60 + WALK * t : 60 + WALK * t + SIDE] = 240
    return list(shot)


def square_at(picture: np.ndarray) -> int:
    """The square's left edge in a negative."""
    return int(np.argmax(picture[TOP + SIDE // 2, :, 1] < 60))


@pytest.mark.parametrize("serial", [False, True])
def test_the_camera_moves_on_while_a_pose_is_held(serial: bool) -> None:
    source, style = walk(9), Negative()
    made = [frame.pixels for frame in frames(source, replace(TWOS, serial=serial), stylizer=style)]
    assert style.calls == 5 and len(made) == 9
    for t, (now, picture) in enumerate(zip(source, made, strict=True)):
        above = np.abs(picture[: TOP - 10] + now[: TOP - 10].astype(float) - 255)
        assert above[4:-4, :-4].mean() < 2  # up to the edge that the camera uncovers
        held = t % 2  # frames since it was drawn: the square moves with the camera alone
        assert abs(square_at(picture) - (60 + WALK * (t - held) - PAN * held)) <= 1


def test_at_fifty_frames_a_second_a_drawing_lasts_as_long() -> None:
    style = Negative()
    assert len(list(frames(walk(9), replace(TWOS, fps=Fraction(50)), stylizer=style))) == 9
    assert style.calls == 3


def test_where_nothing_moves_by_itself_three_frames_show_a_drawing() -> None:
    style, shot = Negative(), scenes.pan(7, 160, 240, PAN) * 200
    list(frames(list(shot.permute(0, 2, 3, 1).numpy().astype(np.uint8)), TWOS, stylizer=style))
    assert style.calls == 3


def test_resumed_and_distributed_runs_give_the_same_bytes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    check_resumed_and_split_runs(
        make_video(tmp_path / "in.mp4", shots=4), replace(random_settings(tmp_path), twos=True)
    )


def test_a_record_of_an_earlier_release_counts_as_without_twos(tmp_path: Path) -> None:
    video = make_video(tmp_path / "in.mp4")
    now = Fingerprint.of(video, StylizeSettings("aozora"), None)
    before = replace(now, settings={name: value for name, value in now.settings.items() if name != "twos"})
    assert before.differences(now) == []
    assert before.differences(Fingerprint.of(video, TWOS, None)) == ["twos was False, is now True"]


def test_where_drawings_cannot_be_held_a_note_says_so(tmp_path: Path) -> None:
    video = make_video(tmp_path / "in.mp4", shots=1)
    for settings in (replace(random_settings(tmp_path), consistency=0.0), StylizeSettings(style="none")):
        notes = stylize(video, tmp_path / "out.mp4", replace(settings, twos=True, overwrite=True)).notes
        assert any("no frames are held: --twos needs" in note for note in notes)


def test_it_does_not_go_with_kept_hdr() -> None:
    with pytest.raises(ConfigError, match="--twos can't be combined with --hdr keep"):
        StylizeSettings("aozora", twos=True, hdr="keep")


def test_subtitles_and_a_crosshair_stay_in_place_while_the_camera_pans() -> None:
    shot = np.ascontiguousarray(
        (scenes.pan(7, 160, 240, 4) * 160).permute(0, 2, 3, 1).numpy().astype(np.uint8)
    )
    overlay = np.zeros((160, 240), np.uint8)
    cv2.putText(overlay, "We leave at dawn", (40, 140), cv2.FONT_HERSHEY_SIMPLEX, 0.6, 255, 2)
    overlay[59:61, 110:130] = overlay[50:70, 119:121] = overlay[10:30, 190:230] = 255
    fixed = overlay > 127
    shot[:, fixed] = 250
    far = cv2.dilate(overlay, np.ones((31, 31), np.uint8)) == 0
    for now, made in zip(shot, frames(list(shot), TWOS, stylizer=Negative()), strict=True):
        shown = 255 - made.pixels.astype(float)
        assert ((shown[..., 1] > 205) != fixed).sum() < 0.03 * fixed.sum()  # neither moved nor doubled
        assert np.abs(shown - now)[far].mean() < 2.5


def test_a_held_frame_leaves_the_matte_of_the_overlays_in_place() -> None:
    logo = np.zeros((80, 120), np.uint8)
    logo[30:50, 40:60] = 255
    drawing = Clip(np.stack([logo] * 3)[None], (Fraction(0),))
    view = np.array([[1, 0, 0.05], [0, 1, 0], [0, 0, 1]])
    choice = SimpleNamespace(camera=SimpleNamespace(view=view), fixed_edges=None)
    for overlays, stays in ((Overlays(logo, logo, logo), True), (Overlays(logo, 0 * logo, logo), False)):
        held = Frame(drawing, 1, choice=choice, overlays=(overlays,))
        (result,) = hold_drawing([held], Frame(drawing, 0, result=drawing), None)
        assert np.array_equal(result.array, drawing.array) == stays


def test_a_held_frame_has_no_dark_or_transparent_edge() -> None:
    scene = cv2.resize(np.random.default_rng(0).integers(150, 220, (12, 20, 4), np.uint8), (320, 192))
    scene[..., 3] = 255
    shot = [cv2.resize(scene[n : n + 160, 3 * n : 3 * n + 256], (128, 80)) for n in range(4)]
    for pixels, _ in frames(shot, TWOS, stylizer=Negative()):
        assert pixels[..., :3].min() > 25 and pixels[..., 3].min() == 255
