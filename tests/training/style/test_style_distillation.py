"""Learned colour grades, the measures of example images, and styles as teachers."""

from __future__ import annotations

from dataclasses import asdict

import cv2
import numpy as np
import pytest
import torch
from paintings import scene

from scenivid.errors import ConfigError
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.pyramid.params import PyramidParams
from scenivid.styles.zoo import find, load_style
from scenivid.training.recipe import RunSettings
from scenivid.training.style.distillation import Distiller, PostProcessing, fit_post_processing
from scenivid.training.style.examples import estimate_ink, mean_texture
from scenivid.training.style.grading import fit_grade, transfer_grade
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.run import run

SKIN = np.array([(70, 45, 35), (120, 75, 55), (175, 120, 90), (235, 190, 165)], np.float32).T[:, None] / 255


def planes(pixels):
    return np.ascontiguousarray(pixels.transpose(2, 0, 1), np.float32) / 255


def hue(lab):
    return np.degrees(np.arctan2(lab[2], lab[1]))


def test_a_fitted_grade_recovers_a_mapping_on_other_colours():
    def mapping(rgb):
        return 0.1 + 0.8 * rgb[[1, 2, 0]] ** 1.6

    seen, unseen = np.random.default_rng(0).random((2, 3, 80, 80), np.float32)
    assert np.abs(fit_grade(seen, mapping(seen))(unseen) - mapping(unseen)).mean() < 0.01


def test_a_limited_grade_keeps_the_shadows_and_the_skin_that_its_teacher_loses():
    photo = np.random.default_rng(0).integers(0, 256, (96, 96, 3), np.uint8)
    shadows = np.tile(np.float32([0.1, 0.35]), (3, 1, 1))
    start = load_checkpoint(find("aozora"))[0]
    for is_limited in False, True:
        pair = np.dstack([photo, np.maximum(photo[..., ::-1], 100), 0 * photo[..., :2]])
        grade = fit_post_processing(
            Recipe(teacher="any", limit_grade=is_limited), start, {"photo": [pair]}
        ).grade
        assert (np.diff(grade(shadows)).mean() > 0.1) == is_limited
        assert (np.abs(grade(SKIN) - SKIN).max() < 0.08) == is_limited
        assert np.abs(planes(pair[..., 3:6]) - grade(planes(photo))).mean() < 0.01  # the targets follow


def test_a_transfer_takes_the_palette_and_keeps_every_skin_tone():
    poster = np.where(scene(1)[..., :1] > 128, (230, 60, 110), (20, 95, 105))
    kept, restyled = (
        transfer_grade(Palette(), [planes(scene(2))], [planes(poster)], skin, 0) for skin in (1, 0)
    )
    before, after, free = (rgb_to_oklab(rgb) for rgb in (SKIN, kept(SKIN), restyled(SKIN)))
    assert np.abs(after[0] - before[0]).max() < 0.04 and np.abs(hue(after) - hue(before)).max() < 8
    assert np.abs(hue(free) - hue(before)).min() > 15
    red, _, blue = kept(np.array([0.2, 0.45, 0.1], np.float32).reshape(3, 1, 1))
    assert blue > red + 0.1  # grass turns teal


def test_black_and_white_examples_give_a_black_and_white_grade():
    grade = transfer_grade(Palette(), [planes(scene(2))], [planes(scene(1))[[0, 0, 0]]], 1.0, 0)
    assert np.ptp(grade(planes(scene(3))), axis=0).max() < 0.02
    assert np.abs(rgb_to_oklab(grade(SKIN))[0] - rgb_to_oklab(SKIN)[0]).max() < 0.04


def test_the_measures_distinguish_flat_from_textured_crisp_from_soft_and_outlined_from_plain():
    flat, random = scene(1), np.random.default_rng(0)
    grain = cv2.resize(random.normal(0, 25, (35, 65)), flat.shape[1::-1])[..., None]
    plain, textured, soft = (
        mean_texture([planes(one)]) for one in (flat, (flat + grain).clip(0, 255), cv2.blur(flat, (5, 5)))
    )
    assert plain[0] < textured[0] - 0.2 and plain[1] > soft[1] + 0.2
    outlined = np.where(cv2.Canny(flat, 60, 120)[..., None] > 0, 0, flat)
    assert estimate_ink([planes(outlined)]) > 0.7 and estimate_ink([planes(flat)]) < 0.3


def test_the_anchor_supplies_the_target_where_the_teacher_has_none():
    distiller = Distiller(load_checkpoint(find("cel"))[0], PostProcessing(Palette(), 0, 0), 0.5)
    photo, teacher_target = torch.from_numpy(planes(scene(1, 64, 64)))[None], torch.zeros(1, 5, 64, 64)
    teacher_target[:, 4, :32] = 1
    target, anchor = (
        distiller.target(photo, teacher_target, teacher_target[:, 3:4]),
        distiller.post_process(distiller.anchor(photo)),
    )
    torch.testing.assert_close(target[:, :4, :32], anchor[:, :4, :32])
    torch.testing.assert_close(target[:, :3, 32:], (anchor[:, :3] * anchor[:, 4:])[:, :, 32:])


def test_a_style_file_teaches_its_grade_and_the_result_runs_without_torch(tmp_path):
    (tmp_path / "photos").mkdir()
    cv2.imwrite(str(tmp_path / "photos" / "a.png"), scene(1))
    (tmp_path / "grey.toml").write_text('base = "cel"\n[grade]\nsaturation = 0\n')
    recipe = Recipe(
        run=RunSettings(steps=5, sample_every=5, tensorboard=False), photos=tmp_path / "photos", paint=180,
        teacher=str(tmp_path / "grey.toml"), size=128, crop=48, batch=1, heads=1,
    )  # fmt: skip
    style = load_style(str(run(recipe, tmp_path / "run")))
    assert "taught by grey.toml" in style.card.recipe and style.engine == "openvino"
    assert np.ptp(style.paint(planes(scene(2)), True, None)[0][:3], axis=0).mean() < 0.02


@pytest.mark.parametrize("text", ["", "AAAA", "not base64", "A" * 36, 7])
def test_a_damaged_lut_is_refused(text):
    with pytest.raises(ConfigError, match="LUT is damaged"):
        PyramidParams(**{"look": {"lut": text}})


def test_a_lut_survives_its_card_and_can_be_weakened():
    params = PyramidParams(LutModule.of(np.random.default_rng(0).random((5, 5, 5, 3), np.float32)))
    assert PyramidParams(**asdict(params)) == params
    np.testing.assert_allclose(params.with_strength(0).look(SKIN), SKIN)
