"""Style files: what they set, what wins over them, what they refuse, and that printing one loses nothing."""

import copy
import json
import shutil
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
import torch
from landscapes import as_bytes, landscape
from paintings import scene
from PIL import Image
from systems import needs_links

from scenivid.cli import main
from scenivid.engine import StylizeSettings, stylize
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import fingerprint_of
from scenivid.engine.still import stylize_frame
from scenivid.errors import ConfigError
from scenivid.pixels import Clip
from scenivid.style_tools.style_files import install_style, save_style, style_text
from scenivid.styles.colour_grade import parse_grade
from scenivid.styles.paths import built_in_dir
from scenivid.styles.presets import built_in
from scenivid.styles.zoo import entries, load_style

CORNERS = [(red, green, blue) for blue in (0, 1) for green in (0, 1) for red in (0, 1)]
SWAP = "LUT_3D_SIZE 2\n" + "".join(f"{blue} {green} {red}\n" for red, green, blue in CORNERS)
"""Exchanges red and blue."""
PHOTO = np.ascontiguousarray(scene(0, 96, 64).transpose(2, 0, 1))


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """The current folder, with a LUT and an image; installed styles are elsewhere."""
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    (folder := tmp_path / "styles").mkdir()
    monkeypatch.chdir(folder)
    Path("swap.cube").write_text(SWAP)
    Image.fromarray(scene(1, 96, 64)).save("art.png")
    return folder


def written(text, name="mine.toml"):
    Path(name).write_text(text, encoding="utf-8")
    return name


def rendered(style, loaded=None, **options):
    settings = StylizeSettings(style, device="cpu", precision="fp32", **options)
    return stylize_frame(Clip(PHOTO[None], (Fraction(0),)), settings, loaded).array[0].astype(int)


def meaning(settings):
    """All that decides the output, as resuming compares it."""
    return {**fingerprint_of(Path("art.png"), settings).settings, "style": None}


def command(*words):
    with pytest.raises(SystemExit) as stop:
        main(list(words))
    return stop.value.code


@pytest.mark.parametrize("name", [*built_in(), "cel-3", "cel-5", "none"])
def test_a_printed_style_means_the_same(name):
    assert meaning(StylizeSettings(written(style_text(StylizeSettings(name))))) == meaning(
        StylizeSettings(name)
    )


def test_a_built_in_file_repeats_its_model_so_that_earlier_runs_resume():
    for entry in entries():
        if entry.place == "embedded":
            grade = StylizeSettings(entry.name).look
            assert grade.file.path == built_in()[entry.name] and not grade.options and grade.grade is None


def test_the_printed_grade_is_the_one_that_runs(capsys):
    assert command("styles", "show", "gouache") == 0
    text = capsys.readouterr().out
    assert (rendered(written(text)) == rendered("gouache")).all()
    # On another model, the printed values must rebuild the same grade.
    other = StylizeSettings(written(text.replace('base = "gouache"', 'base = "cel"')))
    expected = load_style("gouache").params.look
    assert other.look.grade.combine_with(load_style("cel").params.look).steps == (expected,)


def test_options_in_a_file_equal_those_on_the_command_line():
    mine = written('base = "cel"\nink = 0.3\nstrength = 0.6\nglow = 1\nlike = "art.png"')
    assert (rendered(mine) == rendered("cel", ink=0.3, strength=0.6, glow=1.0, like=Path("art.png"))).all()


def test_a_subclass_of_the_settings_has_its_own_defaults():
    @dataclass(frozen=True)
    class Checked(StylizeSettings):
        strength: float = 0.5

    night = replace(Checked("dusk", ink=0.1), style="night")
    assert (night.model, night.sky, night.ink, night.strength) == ("aozora", "night", 0.1, 0.5)
    with pytest.raises(ConfigError, match="strength"):
        Checked(strength=2)


def test_what_is_passed_wins_even_if_it_is_the_default():
    mine = written('base = "night"\nstrength = 0.5\ntwos = true\nface_strength = 0.2')
    own = StylizeSettings(mine)
    assert (own.strength, own.twos, own.face_strength, own.effects.sky) == (0.5, True, 0.2, "night")
    passed = StylizeSettings(mine, 1.0, twos=False, sky="keep")
    assert (passed.strength, passed.twos, passed.effects.sky) == (1.0, False, None)
    assert replace(passed, crf=20).strength == 1.0 and not replace(own, twos=False).twos
    assert replace(own, style="cel") == StylizeSettings("cel")
    assert replace(StylizeSettings(ink=0.1), style=mine) == StylizeSettings(mine, ink=0.1)


@pytest.mark.parametrize(
    ("words", "expected"), [((), (0.5, True)), (("--strength", "1", "--no-twos"), (1, False))]
)
def test_the_command_line_wins(words, expected, capsys):
    mine = written('base = "none"\nstrength = 0.5\ntwos = true')
    assert command("stylize", "art.png", "--style", mine, "--json", *words) == 0
    settings = json.loads(capsys.readouterr().out)["settings"]
    assert (settings["strength"], settings["twos"]) == expected and Path("art-mine.png").is_file()


def test_bases_are_merged_key_by_key_and_false_removes():
    Path("lower").mkdir()
    shutil.copy(built_in_dir() / "cel.safetensors", "lower/own.safetensors")
    shutil.copy("swap.cube", "lower")
    written(
        'base = "own.safetensors"\nlut = "swap.cube"\nglow = 0.3\n[grade]\nhue = 10\n[textures.film]',
        "lower/a.toml",
    )
    mine = StylizeSettings(
        written("base = 'lower\\a.toml'\nlut = false\n[grade]\ntint = 0.5\n[textures]\nfilm = false")
    )
    grade = mine.look.grade
    assert (grade.adjustments.hue, grade.adjustments.tint, grade.lut) == (10, 0.5, b"")
    assert (
        mine.glow == 0.3 and not mine.effects.textures and Path(mine.model).samefile("lower/own.safetensors")
    )
    assert StylizeSettings("lower/a.toml").effects.textures.film is not None
    assert meaning(StylizeSettings(written(style_text(mine), "printed.toml"))) == meaning(mine)


@pytest.mark.parametrize(
    ("base", "engine"), [("cel", "auto"), ("cel", "torch"), ("cel-1", "auto"), ("none", "auto")]
)
def test_a_lut_is_applied_to_the_result(base, engine):
    loaded, options = ModelCache(), {"ink": 0.0, "engine": engine}
    plain = rendered(base, loaded, **options)
    swapped = rendered(written(f'base = "{base}"\nlut = "swap.cube"'), loaded, **options)
    assert np.abs(plain[0] - plain[2]).mean() > 10 and np.abs(swapped[::-1] - plain).mean() < 1  # of 255


def test_a_grade_also_covers_a_painted_sky():
    rgb = np.ascontiguousarray(as_bytes(landscape(64, 96)).transpose(2, 0, 1))
    frame, loaded = Clip(rgb[None], (Fraction(0),)), ModelCache()
    grey = StylizeSettings(written('base = "night"\n[grade]\nsaturation = 0'))
    colours = [
        np.ptp(stylize_frame(frame, one, loaded).array[0], axis=0)
        for one in (grey, replace(grey, style="night"))
    ]
    assert colours[0].max() <= 2 and colours[1].mean() > 20


@pytest.mark.parametrize("base", ["cel", "cel-1"])
def test_load_style_grades_tensors(base, device):
    image = torch.from_numpy(PHOTO[None] / np.float32(255)).to(device)
    mine = load_style(written(f'base = "{base}"\nink = 0.1\nlut = "swap.cube"'), device, "fp32")
    graded, plain = (
        one.translate(image, [True], None, None)[0] for one in (mine, load_style(base, device, "fp32"))
    )
    assert mine.ink == 0.1 and torch.allclose(graded[:, [2, 1, 0, 3]], plain.clamp(0, 1), atol=2e-3)


@pytest.mark.parametrize(
    ("table", "holds"),
    [
        ({"exposure": 1}, lambda grey, blue: grey[0] == pytest.approx(0.686, abs=0.005)),
        ({"contrast": 2}, lambda grey, blue: grey[0] > 0.52 and blue[0] < 0.2),
        ({"saturation": 0}, lambda grey, blue: np.ptp(blue) < 1e-3),
        ({"temperature": 0.5}, lambda grey, blue: grey[0] > grey[1] > grey[2]),
        ({"tint": 0.5}, lambda grey, blue: grey[1] < grey[0]),
        ({"hue": 180}, lambda grey, blue: blue[0] > blue[2] and np.ptp(grey) < 1e-3),
        ({"shadows": "#002040"}, lambda grey, blue: grey[2] > grey[0]),
        ({"white": "#ff8000"}, lambda grey, blue: grey == pytest.approx([0.5, 0.25, 0], abs=0.005)),
        ({"curve": [0, 0.8, 1]}, lambda grey, blue: grey[0] > 0.7),
        (
            {"hues": {"sky": {"saturation": 0}, "blue": {"saturation": 0}}},
            lambda grey, blue: np.ptp(blue) < 0.2,
        ),
    ],
)
def test_each_control_of_a_grade_does_what_its_name_says(table, holds):
    colours = np.array([[0.5, 0.3], [0.5, 0.45], [0.5, 0.6]], np.float32)[:, None]
    grade = parse_grade({"grade": table}, {}).combine_with(None)
    assert holds(*grade(colours)[:, 0].T) and np.allclose(grade.attenuate(0)(colours), colours)


def test_an_edit_is_noticed_by_resuming_but_not_by_a_running_job():
    text = 'base = "cel"\nlut = "swap.cube"\n'
    begun = StylizeSettings(written(text))
    before = fingerprint_of(Path("art.png"), begun)

    def changes(text):
        return before.differences(fingerprint_of(Path("art.png"), StylizeSettings(written(text))))

    assert not changes("# only a comment\n" + text)
    assert changes(text + "ink = 0.5") == ["ink was None, is now 0.5"]
    assert changes(text + "[textures.film]") == ["the style's textures have changed"]
    Path("swap.cube").write_text(SWAP.replace("1 1 1", "1 1 0.9"))
    assert changes(text) == ["the style's colour grade or LUT has changed"]
    Path("mine.toml").unlink()
    in_a_worker = replace(copy.deepcopy(begun), device="cpu")
    assert in_a_worker.look.grade == begun.look.grade


def test_a_saved_or_installed_style_takes_its_files_along(folder, monkeypatch):
    mine = StylizeSettings(written('base = "cel"\nlut = "swap.cube"\nsky = "art.png"'), strength=0.8)
    expected, plain = meaning(mine), meaning(StylizeSettings("mine.toml"))
    save_style(folder.parent / "saved" / "copy.toml", mine, 'A "quoted" 空')
    assert install_style(Path("mine.toml"), "Sepia") == "Sepia"
    Path("art.png").rename(folder.parent / "art.png")
    monkeypatch.chdir(folder.parent)
    shutil.rmtree(folder)
    saved = StylizeSettings("saved/copy.toml")
    assert meaning(saved) == expected and saved.look.file.description == 'A "quoted" 空'
    assert meaning(StylizeSettings("sepia")) == plain
    assert meaning(StylizeSettings(written(style_text(StylizeSettings("sepia"))))) == plain
    assert {entry.name: entry.place for entry in entries()}["Sepia"] == "installed"
    with pytest.raises(ConfigError, match="built-in"):
        install_style(Path("mine.toml"), "cel")


def test_a_preset_of_the_web_ui_is_a_style_file():
    mine = StylizeSettings(
        written('# Mine\nstyle = "cel"\nstrength = 0.8\npaint = "auto"\nface_strength = 0.5\n')
    )
    assert (mine.model, mine.strength, mine.face_strength) == ("cel", 0.8, 0.5)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_from_windows_editors_are_read(encoding):
    Path("MINE.TOML").write_bytes('description = "Café"\r\nbase = "Cel"\r\nink = 0.5\r\n'.encode(encoding))
    mine = StylizeSettings("MINE.TOML")
    assert (mine.model, mine.ink, mine.look.file.description) == ("cel", 0.5, "Café")


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("ink = 0.5", "must name its base"),
        ('base = "cell"', "did you mean 'cel'"),
        ('base = "cel"\ninc = 1', "did you mean ink. known keys: description, base, strength"),
        ('base = "cel"\ncodec = "hevc"', "unknown key 'codec'"),
        ('base = "cel"\nink = 2', "ink must be 0 to 1"),
        ('base = "cel"\nink = [1]', "ink must be 0 to 1"),
        ('base = "cel"\nink = "0.5"', "ink = 0.5 without quotes"),
        ('base = "cel"\nlut = "a\\u0000"', "must be a file name"),
        ('base = "cel"\nink = nan', "ink must be 0 to 1"),
        ('base = "cel"\nink = false', "ink must be 0 to 1"),
        ('base = "cel"\ntwos = "no"', "true or false"),
        ('base = "cel"\nsky = "sunset"', "one of keep, auto"),
        ('base = "cel"\ngrade = "warm"', "must be a table"),
        ('base = "cel"\n[grade]\nwarmth = 1', "known keys: exposure"),
        ('base = "cel"\n[grade]\nink = 1', "above the first"),
        ('base = "cel"\n[grade]\nblack = "red"', "a colour such as"),
        ('base = "cel"\n[grade.hues.sky]\nlimit = 0', "from 0.01 to 1"),
        ('base = "cel"\n[textures.wood]', "known keys: .*paper"),
        ('base = "cel"\n[textures.paper]\nweave = 1', "known keys: .*color"),
        ('base = "cel"\nlut = "art.png"', "not a LUT"),
        ('base = "mine.toml"', "its own base"),
        ('base = "other.toml"', "mine.toml -> other.toml -> mine.toml"),
        ('base = "../styles/other.toml"', "outside"),
        ('base = "../run"', "base must be"),
        ('base = "model.pth"', "base must be"),
        ('base = "cel"\nlut = "{folder}/swap.cube"', "outside"),
        ("base = 'cel'\nlike = 'C:\\art.png'", "outside"),
        ("base = 'cel'\nsky = '..\\art.png'", "outside"),
        pytest.param("#" * 70_000, "larger than", id="large"),
    ],
)
def test_a_wrong_file_gets_one_line_with_its_name(text, says, folder):
    written('base = "mine.toml"', "other.toml")
    with pytest.raises(ConfigError, match=says) as wrong:
        StylizeSettings(written(text.replace("{folder}", folder.as_posix())))
    assert "mine.toml" in str(wrong.value) and "\n" not in str(wrong.value)


@needs_links
def test_a_link_does_not_lead_out_of_the_folder(folder):
    shutil.copy("swap.cube", folder.parent)
    Path("up").symlink_to(folder.parent)
    Path("link.cube").symlink_to(folder.parent / "swap.cube")
    for name in "link.cube", "up/swap.cube":
        with pytest.raises(ConfigError, match="outside"):
            StylizeSettings(written(f'base = "cel"\nlut = "{name}"'))


def test_a_broken_installed_file_spoils_no_other_style(folder, clip, caplog):
    (models := folder.parent / "home" / "models").mkdir(parents=True)
    written("base = ", models / "broken.toml")
    assert "broken" not in [entry.name for entry in entries()] and "broken.toml" in caplog.text
    assert stylize(clip, "out.mkv", StylizeSettings("aozora", duration=Fraction(1, 100))).frames == 1
