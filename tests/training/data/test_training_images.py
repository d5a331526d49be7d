"""Every program reads HEIC files and linked folders, skips damaged images, and leaves bars out of a style."""

import tarfile

import numpy as np
import pytest
import torch
from heic_grids import heic_grid, turned
from PIL import ExifTags, Image, ImageOps
from small_photos import make_photos

from scenivid.errors import DataError
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import ImageSet, InMemoryImageSet
from scenivid.training.data.images import decode, scan
from scenivid.training.learn.data import gather_data, gather_pairs, list_side, read_tensor
from scenivid.training.prepare.sources import find_sources
from scenivid.training.recipe import load_recipe
from scenivid.training.run.distributed import World
from scenivid.training.segmenter import samples as segmenter
from scenivid.training.style.examples import read_examples
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.samples import generate_pairs, plan_pairs
from scenivid.training.style.teachers import NO_TEACHER

PINK = (220, 140, 170)


@pytest.fixture
def photos(tmp_path):
    return make_photos(tmp_path / "photos", 4)


def truncate(*paths):
    for path in paths:
        path.write_bytes(path.read_bytes()[:500])


def test_heic_is_read_upright_from_folders_and_shards(tmp_path):
    path = heic_grid(tmp_path / "a.HEIC", np.full((48, 80, 3), PINK, np.uint8), turned(1))
    with tarfile.open(tmp_path / "b.tar", "w") as shard:
        shard.add(path, "b.heic")
    assert [source.is_video for source in find_sources([tmp_path], {}, tmp_path / "out")] == [False, False]
    (tmp_path / "cut.heic").write_bytes(path.read_bytes()[:100])
    images = np.stack([decode(entry) for entry in scan(tmp_path)])
    assert images.shape == (2, 80, 48, 3) and abs(images - PINK).max() < 8  # lossy
    assert [entry.name for entry in list_side(tmp_path)] == ["a.HEIC"]


def test_links_are_followed_once_and_what_is_skipped_is_named(tmp_path, caplog):
    root = make_photos(tmp_path / "root", 1)
    targets = {"disk": make_photos(tmp_path / "far", 1), "alias": make_photos(root / "near", 1)}
    for name, target in (targets | {"up": tmp_path, "gone": tmp_path / "gone"}).items():
        (root / name).symlink_to(target, target_is_directory=True)
    (make_photos(root / "run", 1) / "log.jsonl").touch()
    (root / "notes.txt").touch()
    for find in scan, lambda _: [source.entry for source in find_sources([root], {}, tmp_path / "out")]:
        caplog.clear()
        assert [entry.name for entry in find(root)] == ["0.png", "disk/0.png", "near/0.png"]
        for part in "already included: alias, up", "unreadable: gone", "training output: run", "notes.txt":
            assert part in caplog.text


def test_damaged_images_are_skipped_and_named_once(photos, tmp_path, caplog):
    truncate(photos / "0.png", photos / "1.png")
    assert len(read_examples(photos, 32)) == len(InMemoryImageSet(scan(photos), Augment(16), 0)) == 2
    data = gather_data([photos], photos, tmp_path / "frames")
    used = (*data.examples, *data.held_out_examples, *data.held_out_photos)
    assert {entry.name for entry in used} == {"2.png", "3.png"}
    jobs = {"photo": plan_pairs(Recipe(photos=photos, size=48, crop=48, views=1), NO_TEACHER)[0]["photo"]}
    assert len(generate_pairs(jobs, tmp_path / "late", 0, World(), until=0)["photo"]) == 1
    assert caplog.text.count("can't be decoded") == 2
    truncate(*photos.iterdir())
    with pytest.raises(DataError, match="replace the damaged files"):
        generate_pairs(jobs, tmp_path / "none", 0, World())
    with pytest.raises(DataError, match="replace the damaged files"):
        read_examples(photos, 32)
    with pytest.raises(DataError, match="can't be decoded"):
        gather_pairs(photos, photos)


def test_bars_are_no_part_of_a_style(tmp_path, caplog):
    ImageOps.expand(Image.new("RGB", (96, 56), PINK), (0, 20)).save(tmp_path / "screenshot.png")
    entries, whole = scan(tmp_path), Augment(32, 1.0, 1.0)
    crops = [kind(entries, whole, 0)[0] / 255 for kind in (ImageSet, InMemoryImageSet)]
    for image in *crops, torch.from_numpy(read_examples(tmp_path, 96)[0]), read_tensor(entries[0]):
        assert round(255 * float(image.min())) == min(PINK)
    assert caplog.text.count("black bars") == 1 and decode(entries[0]).size == (96, 96)


def test_a_label_turns_with_its_image(tmp_path):
    label, exif = np.zeros((16, 32), np.uint8), Image.Exif()
    label[:8, :16], exif[ExifTags.Base.Orientation] = 1, 6
    Image.fromarray(label).save(tmp_path / "a.png")
    Image.fromarray(255 * label).save(tmp_path / "a.JPEG", exif=exif)
    rgb, upright = segmenter._read(*segmenter._labelled_images(tmp_path), 2)
    assert upright.shape == (32, 16) and np.array_equal(rgb[..., 0] > 128, upright)


def test_a_tilde_in_a_recipe_is_the_home_folder(tmp_path, monkeypatch):
    for name in "HOME", "USERPROFILE":
        monkeypatch.setenv(name, str(tmp_path))
    (tmp_path / "mine.toml").write_text('photos = "~/photos"')
    recipe = load_recipe(Recipe, tmp_path / "mine.toml", ["teacher=~/a.onnx"])
    assert (recipe.photos, recipe.teacher) == (tmp_path / "photos", str(tmp_path / "a.onnx"))
