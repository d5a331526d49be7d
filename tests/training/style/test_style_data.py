"""The procedural teacher, the training pairs and the losses of `train style`."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np
import pytest
import torch

from scenivid.errors import CheckpointError
from scenivid.training.data.files import ImageEntry
from scenivid.training.run.distributed import World
from scenivid.training.style import procedural, synthetic
from scenivid.training.style.batches import StyleBatches
from scenivid.training.style.losses import Reconstruction, shift_loss
from scenivid.training.style.recipe import Brush, Recipe
from scenivid.training.style.samples import generate_pairs, plan_pairs
from scenivid.training.style.teachers import LINE, PHOTO, TARGET, Teacher, make_pair, open_teacher

UNCHANGED = Teacher(lambda rgb, _: np.pad(rgb, ((0, 0), (0, 0), (0, 2))), "unchanged")


@pytest.fixture(autouse=True)
def nothing_is_downloaded(monkeypatch):
    monkeypatch.setattr(procedural, "redraw", lambda rgb: rgb.clip(0, 1))


@pytest.fixture
def recipe(tmp_path):
    """One pair of each kind."""
    (tmp_path / "photos").mkdir()
    cv2.imwrite(str(tmp_path / "photos" / "disc.png"), disc(side=300, radius=80))
    return Recipe(photos=tmp_path / "photos", size=128, heads=1, clutter=1, crop=64)


def pairs_of(recipe, **more):
    return generate_pairs(
        plan_pairs(recipe, UNCHANGED)[0], recipe.photos.parent / "pairs", 0, World(), **more
    )


def taught(photo, brush=None):
    return make_pair(open_teacher(Recipe(brush=brush or Brush())), photo)


def disc(side=160, radius=50):
    """A dark red disc on a light ground, with a little noise."""
    rows, columns = np.mgrid[:side, :side] - side / 2
    image = np.where((rows**2 + columns**2 < radius**2)[..., None], (0.45, 0.2, 0.2), (0.85, 0.85, 0.8))
    noise = np.random.default_rng(0).normal(0, 0.02, image.shape)
    return (255 * (image + noise)).clip(0, 255).astype(np.uint8)


@pytest.mark.parametrize("brush", [Brush(), Brush(10, 0.4, 2)])
def test_a_target_has_flat_surfaces_a_crisp_border_and_a_whole_line(brush):
    target = taught(disc(), brush)[..., TARGET.start :]
    assert target[70:90, 70:90, :3].std((0, 1)).max() < 1.5
    assert abs(int(target[80, 20, 0]) - int(target[80, 40, 0])) > 80
    around = [
        max(target[int(80 + r * np.sin(a)), int(80 + r * np.cos(a)), 3] for r in range(42, 58))
        for a in np.linspace(0, 2 * np.pi, 40)
    ]
    assert min(around) > 100 and target[78:82, 78:82, 3].max() == 0


def test_small_high_contrast_details_are_restored():
    photo = disc()
    photo[76:84, 76:80] = 20  # an eye
    assert taught(photo)[80, 78, TARGET.start] < 80


def test_the_finer_a_pattern_is_the_flatter_it_becomes(monkeypatch):
    left = []
    for length in (6, 35):
        monkeypatch.setattr(synthetic, "_TILE_LENGTHS", (length, length + 0.01))
        photo, target = (np.diff(one[..., 1]).std() for one in synthetic.tiles(np.random.default_rng(1), 160))
        left.append(target / photo)
    assert left[0] < 0.5 and left[1] > 0.9


def test_shading_and_gravel_get_no_lines():
    gravel = np.random.default_rng(0).integers(30, 200, (160, 160, 1), np.uint8).repeat(3, 2)
    for photo in (cv2.GaussianBlur(disc(), (0, 0), 14), cv2.GaussianBlur(gravel, (0, 0), 1)):
        assert taught(photo)[16:-16, 16:-16, LINE].mean() < 3


def test_short_strokes_go_and_long_ones_stay():
    photo = disc()
    photo[12:18, 20:34] = 60
    line = taught(photo)[..., LINE]
    assert line[4:26, 10:44].max() < 25 and line[80, 22:38].max() > 200


def test_pairs_are_generated_once_and_again_when_damaged(recipe, tmp_path):
    before = pairs_of(recipe)["photo"]
    written = {path: path.stat().st_mtime_ns for path in (tmp_path / "pairs").iterdir()}
    damaged = tmp_path / "pairs" / "photo-00000.npz"
    damaged.write_bytes(damaged.read_bytes()[:1000])
    assert np.array_equal(pairs_of(recipe)["photo"], before) and len(written) == 3
    assert all(path.stat().st_mtime_ns == at for path, at in written.items() if path != damaged)


def test_another_teacher_or_photograph_gets_another_cache(recipe):
    keys = {plan_pairs(recipe, teacher)[1] for teacher in (UNCHANGED, replace(UNCHANGED, key="other"))}
    cv2.imwrite(str(recipe.photos / "disc.png"), disc(side=310))
    assert len(keys | {plan_pairs(recipe, UNCHANGED)[1]}) == 3


def test_when_time_is_up_there_is_one_pair_of_each_kind(recipe):
    pairs = pairs_of(replace(recipe, heads=3, clutter=3), until=0.0)
    assert [len(listed) for listed in pairs.values()] == [1, 1, 1]


def test_only_portraits_whose_faces_are_known_are_used(recipe, tmp_path):
    (tmp_path / "portraits").mkdir()
    for name in (next(iter(synthetic.known_faces("portraits"))), "stranger.jpg"):
        cv2.imwrite(str(tmp_path / "portraits" / name), disc(side=400))
    assert len(pairs_of(replace(recipe, portraits=tmp_path / "portraits"))["head"]) == 2


def test_a_portrait_is_cut_around_its_face(tmp_path):
    cv2.imwrite(str(tmp_path / "head.png"), disc(300, 25)[:, 80:])
    entry = ImageEntry(tmp_path / "head.png", "head.png")
    pair = synthetic.portrait(UNCHANGED, 96, entry, (70, 150, 50), np.random.default_rng(1))
    for image in (pair[..., PHOTO], pair[..., TARGET]):
        assert image[40:56, 40:56, 1].mean() < 0.6 * image[:12, :, 1].mean()


@pytest.mark.parametrize(("index", "count", "side"), [(0, 41, 64), (4, 2, 128)], ids=["crops", "tiles"])
def test_the_last_crop_of_a_batch_is_the_first_shifted(recipe, index, count, side):
    batch = StyleBatches(pairs_of(recipe), replace(recipe, batch=40))[index]
    assert batch["photo"].shape == (count, side, side, 3) and batch["target"].shape == (count, side, side, 5)
    assert (batch["photo"] - batch["target"][..., :3]).abs().mean() < 0.05
    assert (batch["target"][..., 4].max() == 0) == batch["tiles"]
    target, (down, right) = batch["target"].permute(0, 3, 1, 2), batch["shift"].tolist()
    assert shift_loss(target[0], target[-1], down, right) < 1e-3
    assert shift_loss(target[0], target[-1], down + 2, right + 3) > 1e-3


def test_a_crisp_border_in_the_wrong_place_counts_as_sharper_than_a_blur():
    def border(position, width):
        return (0.3 + 0.4 * torch.sigmoid((torch.arange(48) - position) / width)).expand(2, 5, 48, 48)

    crisp, blurred = (
        Reconstruction()(output, border(18, 0.3), False) for output in (border(20, 0.3), border(18, 1.5))
    )
    assert crisp["sharpness"] < 0.2 * blurred["sharpness"] and crisp["gradient"] > blurred["gradient"]


def test_weights_that_are_cut_off_are_refused(tmp_path):
    (tmp_path / "net.param").write_text("7767517\n1 1\nPReLU bend 1 1 in out 0=4\n")
    (tmp_path / "net.bin").write_bytes(bytes(12))
    with pytest.raises(CheckpointError, match="damaged"):
        procedural.read_layers(tmp_path / "net")
