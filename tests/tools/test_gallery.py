"""eval/gallery.py."""

import json

import cv2
import gallery
import numpy as np
import pytest


def test_a_blind_gallery_has_a_key_and_measures_a_copy_as_1(tmp_path):
    clip, out = tmp_path / "noise.avi", tmp_path / "out"
    writer = cv2.VideoWriter(str(clip), cv2.VideoWriter.fourcc(*"FFV1"), 25, (96, 64))
    random = np.random.default_rng(0)
    scene = cv2.resize(random.uniform(40, 200, (16, 24, 3)), (96, 64))
    for _ in range(5):
        writer.write(np.uint8(scene + random.normal(0, 2, scene.shape)))
    writer.release()
    copy = "none --codec ffv1"
    arguments = [str(tmp_path), "--out", str(out), "--blind", "--style", copy]
    gallery.main(arguments)
    assert f"| noise | `{copy}` | 1.00 | 0.00 | 0.00 | 0.00 | 0.00 |" in (out / "table.md").read_text()
    assert json.loads((out / "key.json").read_text()) == {"noise": {"A": copy}}
    assert cv2.imread(str(out / "sheet-1.png")).shape[1] == 2 * 400
    assert cv2.imread(str(out / "crops-noise.png")).shape[:2] == (2 * 64, 4 * 64)

    (result,) = out.glob("*/noise.mkv")
    written = result.stat().st_mtime_ns
    gallery.main(arguments)
    assert result.stat().st_mtime_ns == written


def test_a_folder_without_videos_is_refused(tmp_path, capsys):
    with pytest.raises(SystemExit, match="2"):
        gallery.main([str(tmp_path), "--out", str(tmp_path / "out")])
    assert "folder of videos" in capsys.readouterr().err
