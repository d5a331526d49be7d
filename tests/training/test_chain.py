"""`train chain`: at toy size from images to a clip and a report; stages are skipped or resumed."""

from __future__ import annotations

import json
import os
import re
import signal
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from simulated_cuda.training import TrainingCuda

from scenivid.cli import main
from scenivid.errors import Cancelled, ConfigError, DataError
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.pyramid.network import Pyramid
from scenivid.training.chain import evaluate
from scenivid.training.chain import run as chain
from scenivid.training.chain.evaluate import measure_contrast
from scenivid.training.chain.recipe import STAGES, Recipe, preset, stage_recipes, table_of
from scenivid.training.chain.report import line_chart
from scenivid.training.chain.run import ChainState, run
from scenivid.training.chain.summary import describe_lost_image, summarize
from scenivid.training.programs import program_of
from scenivid.training.recipe import load_recipe
from scenivid.training.run.loop import Progress
from scenivid.training.run.saved_recipe import differences, to_dict, to_toml, with_saved_settings
from scenivid.training.translator.recipe import build_networks

pytestmark = pytest.mark.torch
RECIPES = Path(__file__).resolve().parents[2] / "train" / "recipes"
TOY = (
    "crops=8",
    "stylegan.network.size=32", "stylegan.network.channel_multiplier=0.015625",
    "stylegan.network.style_dim=8", "stylegan.network.mapping_layers=2", "stylegan.gan.batch=2",
    "stylegan.realism.every=0", "stylegan.gan.precision=fp32", "stylegan.gan.features=0",
    "finetune.gan.batch=2", "finetune.gan.trained_blocks=1", "finetune.gan.frozen_d_layers=1",
    "finetune.constraints.semantic=0.0", "finetune.constraints.patch=0.0", "finetune.realism.every=0",
    "finetune.gan.precision=fp32", "finetune.gan.features=0", "translator.weights.features=0",
    "pairs.candidates=8", "pairs.batch=4", "pairs.segmenter=none",
    "translator.augment.size=32", "translator.pair_augment.size=32", "translator.lite.brush=2",
    "translator.lite.widths=[16,16,16]", "translator.lite.middle_dilations=[1]",
    "translator.discriminator_width=4", "translator.discriminator_layers=1", "translator.contrast.places=8",
    "translator.contrast.width=8", "translator.batch=1", "translator.workers=0", "translator.device=cpu",
    "translator.precision=fp32", "style.size=48", "style.crop=48", "style.views=1", "style.batch=1",
    "style.heads=1",
    *(f"{stage}.run.{key}" for stage in ("stylegan", "finetune", "pairs", "translator", "style")
      for key in ("steps=2", "log_every=1", "sample_every=1", "tensorboard=false")),
)  # fmt: skip


@pytest.fixture(autouse=True)
def small_report(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(evaluate, "CLIP_FRAMES", 2)
    monkeypatch.setattr(evaluate, "_CLIP_SIZE", (96, 64))
    monkeypatch.setattr(evaluate, "_SHEET_PHOTOS", 2)


@pytest.fixture
def toy(tmp_path: Path) -> Recipe:
    random = np.random.default_rng(0)
    for name in ("photos", "anime"):
        (tmp_path / name).mkdir()
        for number in range(4):
            coarse = Image.fromarray(random.integers(0, 256, (5, 7, 3), dtype=np.uint8))
            coarse.resize((112, 80), Image.Resampling.BICUBIC).save(tmp_path / name / f"{number}.png")
    folders = [f"{name}={(tmp_path / name).as_posix()}" for name in ("photos", "anime")]
    return load_recipe(Recipe, preset("tiny"), [*TOY, *folders, "name=toy"])


@pytest.mark.slow
def test_it_ends_with_a_style_a_clip_and_a_report_and_does_nothing_twice(toy: Recipe, tmp_path: Path) -> None:
    (toy.photos / "cut.png").write_bytes((toy.photos / "0.png").read_bytes()[:500])
    out = tmp_path / "out"
    reported: list[int] = []
    report = run(toy, out, progress=lambda now: reported.append(now.step))
    assert reported == sorted(reported) and reported[-1] == 10  # two of each of five stages
    assert isinstance(load_checkpoint(out / "toy.safetensors")[0], Pyramid)
    text = report.read_text(encoding="utf-8")
    for linked in re.findall(r'(?:src|href)="([^"#]+)"', text):
        assert (out / linked).is_file(), linked
    assert "8 of 8 pairs kept" in text and text.count("<svg") >= 5 and "The result" in text
    rows = json.loads((out / "figures.json").read_text())["sets"]
    assert [row["name"] for row in rows][:3] == ["photographs", "translator", "lite"]
    assert load_checkpoint(out / "toy.safetensors")[1].drawing_lut and rows[3]["name"] == "untrained default"
    assert rows[0]["agreement"] == pytest.approx(1, abs=1e-4)
    outputs = {stage: (out / stage / "log.jsonl").stat().st_mtime_ns for stage in toy.stages}
    more = replace(toy.stylegan, run=replace(toy.stylegan.run, steps=2000))
    run(replace(toy, stylegan=more), out)
    assert outputs == {stage: (out / stage / "log.jsonl").stat().st_mtime_ns for stage in toy.stages}
    text = report.read_text(encoding="utf-8")
    assert "stylegan did 2 of 2,000 steps" in text and "The result" not in text
    assert "the time limit stopped these stages early: stylegan (2 of 2,000 steps)" in summarize(toy, out)
    with pytest.raises(ConfigError, match="another preset or name"):
        run(replace(toy, name="other"), out)
    (toy.anime / "0.png").unlink()
    with pytest.raises(ConfigError, match="finetune was trained on other images"):
        run(toy, out)


@pytest.mark.slow
def test_an_interrupted_stage_is_resumed_and_the_ones_before_are_not(toy: Recipe, tmp_path: Path) -> None:
    out = tmp_path / "out"
    toy = replace(toy, pairs=replace(toy.pairs, candidates=16))
    toy = replace(toy, finetune=replace(toy.finetune, run=replace(toy.finetune.run, steps=3)))

    requested: list[int] = []

    def ctrl_c(now: Progress) -> None:
        if (
            out / "finetune" / "log.jsonl"
        ).exists() and not requested:  # a second one wouldn't wait for the step
            requested.append(now.step)
            os.kill(os.getpid(), signal.SIGINT)

    with pytest.raises(Cancelled):
        run(toy, out, progress=ctrl_c)
    stored = json.loads((out / "chain.json").read_text())
    assert stored["stylegan"]["finished"] and not stored["finetune"]["finished"]
    assert stored["finetune"]["seconds"] > 0 and stored["pairs"] == {"seconds": 0.0, "finished": False}
    before = (out / "stylegan" / "stylegan2.pt").stat().st_mtime_ns
    steps: list[int] = []

    def until_the_pairs(now: Progress) -> None:
        steps.append(now.step)
        if now.step > 5 and len(requested) == 1:  # two of stylegan, three of finetune
            requested.append(now.step)
            os.kill(os.getpid(), signal.SIGINT)

    with pytest.raises(Cancelled):
        run(toy, out, progress=until_the_pairs)
    assert steps[0] > 2 + 1  # not from the fine-tuning's first step
    assert (out / "stylegan" / "stylegan2.pt").stat().st_mtime_ns == before


@pytest.mark.slow
def test_the_smoke_preset_keeps_the_image(toy, tmp_path, monkeypatch):
    for name in "stylize", "compare":  # the other chains make the clip
        monkeypatch.setattr(evaluate, name, lambda *_, **__: None)
    recipe = load_recipe(Recipe, preset("smoke"), ["crops=8"])
    run(replace(recipe, photos=toy.photos, anime=toy.anime), tmp_path / "out")
    rows = json.loads((tmp_path / "out" / "figures.json").read_text())["sets"]
    assert next(row["contrast"] for row in rows if row["name"] == "lite") > 0.6


@pytest.mark.slow
def test_the_smoke_preset_ends_with_its_clip_on_a_gpu(toy, tmp_path, monkeypatch):
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")  # or a GPU's first clip would download RAFT
    steps = [f"{table}.run.steps=1" for table in ("stylegan", "finetune", "translator", "style")]
    shorter = [*steps, "pairs.candidates=8", "crops=8"]
    recipe = replace(load_recipe(Recipe, preset("smoke"), shorter), photos=toy.photos, anime=toy.anime)
    cuda = TrainingCuda(monkeypatch)
    with cuda.use():
        run(recipe, tmp_path / "out")
    assert cuda.streams and (tmp_path / "out" / "compare.mp4").is_file()  # only the clip uses streams


def test_a_stage_that_runs_out_of_memory_names_a_setting_that_takes_effect(toy, tmp_path, monkeypatch):
    with TrainingCuda(monkeypatch, capacity=0).use(), pytest.raises(ConfigError) as failure:
        run(toy, tmp_path)
    advice = str(failure.value).partition("--set ")[2]
    assert advice == "stylegan.gan.batch=1"
    (tmp_path / "stylegan").mkdir(exist_ok=True)
    (tmp_path / "stylegan" / "recipe.toml").write_text(to_toml(toy.stylegan))
    for setting, expected in (advice, 1), ("stylegan.gan.batch=4", 2):
        recipe = load_recipe(Recipe, preset("tiny"), [setting]).stylegan
        assert chain._resumed_recipe("stylegan", recipe, tmp_path).gan.batch == expected


@pytest.mark.parametrize("stage", STAGES[2:])
def test_the_table_of_a_stage_sets_its_batch(stage, tmp_path):
    table = table_of(stage, stage_recipes(load_recipe(Recipe, preset("evening")), tmp_path)[stage])
    assert (
        stage_recipes(load_recipe(Recipe, preset("evening"), [f"{table}.batch=3"]), tmp_path)[stage].batch
        == 3
    )


def test_missing_photos_are_refused_before_the_fine_tuning(toy, tmp_path):
    recipe = replace(load_recipe(Recipe, preset("quick")), photos=tmp_path / "typo", anime=toy.anime)
    with pytest.raises(DataError, match="typo"):
        run(recipe, tmp_path / "out")
    assert not (tmp_path / "out" / "finetune").exists()


def test_time_left_over_goes_to_the_stages_that_follow(tmp_path: Path) -> None:
    shares = {"a": 0.5, "b": 0.2, "c": 0.2, "page": 0.1}
    state = ChainState(tmp_path, ("a", "b", "c"))
    assert state.minutes_left("a", shares, 100) == pytest.approx(50)
    state.entries["a"].seconds, state.entries["a"].finished = 600.0, True  # 10 of 50 minutes
    assert state.minutes_left("b", shares, 100) == pytest.approx(90 * 0.2 / 0.5)
    state.entries["b"].seconds = 1200.0
    assert state.minutes_left("b", shares, 100) == pytest.approx(90 * 0.2 / 0.5 - 20)
    state.entries["b"].seconds = 9e9
    assert 0 < state.minutes_left("b", shares, 100) < 0.02


def test_the_time_left_is_no_more_than_the_minutes(tmp_path: Path) -> None:
    state, observed = ChainState(tmp_path, ("a", "b")), list[Progress]()
    state.entries["a"].seconds = 60.0
    state.begin()
    for minutes in (None, 2, 0.5):
        report_progress = chain._stage_progress("b", {"a": 5, "b": 10}, state, minutes, observed.append)
        report_progress(Progress(1, 10, {}, 1.0, 9000.0))
    assert [now.eta_seconds for now in observed] == [9000, pytest.approx(60, abs=1), 0]
    assert (observed[0].step, observed[0].steps) == (6, 15)


def test_the_chain_state_of_an_earlier_release_is_resumed(tmp_path: Path) -> None:
    (tmp_path / "chain.json").write_text('{"a": {"seconds": 60.5, "finished": true}}')
    state = ChainState(tmp_path, ("a", "b"))
    assert state.finished("a") and state.spent() == 60.5
    state.begin()
    state.record("b")
    stored = json.loads((tmp_path / "chain.json").read_text())
    assert stored.keys() == {"version", "a", "b"}
    (tmp_path / "chain.json").write_text(json.dumps(stored | {"version": 99}))
    with pytest.raises(DataError, match="newer scenivid"):
        ChainState(tmp_path, ("a", "b"))


def test_a_damaged_chain_state_is_named(tmp_path: Path) -> None:
    (tmp_path / "chain.json").write_text("{")
    with pytest.raises(DataError, match=r"chain\.json can't be read"):
        ChainState(tmp_path, ("a",))


@pytest.mark.parametrize("name", ["smoke", "tiny", "evening", "256", "paper"])
def test_presets_are_recipes_of_the_chain(name: str) -> None:
    recipe = load_recipe(Recipe, preset(name), ["photos=p", "anime=a"])
    stages = stage_recipes(recipe, Path("out"))
    assert tuple(stages) == (STAGES if name == "evening" else (*STAGES[:3], "translator", "lite"))
    assert stages["finetune"].source == stages["pairs"].stylegan.source == Path("out/stylegan/stylegan2.pt")
    assert Path(stages["lite"].teacher) == Path("out/translator/style.safetensors")


def test_the_preset_256_has_the_constraints_of_the_paper() -> None:
    ours, paper = (load_recipe(Recipe, preset(name)).finetune.constraints for name in ("256", "paper"))
    assert ours == paper


def test_the_lite_table_of_an_earlier_recipe_sets_the_last_stage(tmp_path: Path) -> None:
    keys = ["lite.run.steps=7", "lite.crop=64", "lite.pairs.size=64", "lite.paint='none'", "shares.lite=0.3"]
    (tmp_path / "chain.toml").write_text("\n".join([*keys, "lite.network.brush=2"]))
    recipe = load_recipe(Recipe, tmp_path / "chain.toml")
    style = stage_recipes(recipe, Path("out"))["lite"]
    assert (style.run.steps, style.crop, style.size, style.paint) == (7, 64, 64, Recipe.style.paint)
    assert recipe.shares.lite == 0.3 and style.program == "style"


@pytest.mark.parametrize("program", ["lite", "style"])
def test_the_last_stage_is_finished_by_the_program_that_began_it(tmp_path: Path, program: str) -> None:
    (tmp_path / "lite").mkdir()
    (tmp_path / "lite" / "recipe.toml").write_text(f'program = "{program}"')
    stages = stage_recipes(load_recipe(Recipe, preset("paper")), tmp_path)
    assert stages["lite"].program == program and stages["lite"].run.steps == 40_000


@pytest.mark.parametrize("size", ["tiny", "paper"])
@pytest.mark.parametrize("stage", ["stylegan", "finetune", "pairs", "translator"])
def test_presets_say_what_the_recipes_of_the_stages_say(size: str, stage: str) -> None:
    module = program_of(stage)
    alone = load_recipe(module.Recipe, RECIPES / f"{size}-{stage}.toml")
    stored = load_recipe(Recipe, preset(size))
    recipe = stage_recipes(stored, Path("out"))[stage]
    given = {"images", "photos", "paintings", "source", "pairs", "stylegan", "name", "licence", "data"}
    for field in vars(alone).keys() - given:
        assert getattr(recipe, field) == getattr(alone, field), field


def test_a_translator_started_with_an_earlier_preset_resumes(tmp_path: Path) -> None:
    stored = stage_recipes(load_recipe(Recipe, preset("paper")), tmp_path)["translator"]
    before = replace(stored, augment=replace(stored.augment, zoom_min=1.1171875, zoom_max=1.1171875))
    (tmp_path / "translator").mkdir()
    (tmp_path / "translator" / "recipe.toml").write_text(to_toml(before))
    assert differences(stored, to_dict(before))
    assert chain._resumed_recipe("translator", stored, tmp_path) == before


def test_published_networks_replace_the_first_stage() -> None:
    recipe = load_recipe(Recipe, preset("paper"), ["source=lhq.pt"])
    stages = stage_recipes(recipe, Path("out"))
    assert "stylegan" not in stages and stages["finetune"].source == Path("lhq.pt")


def test_the_evening_learns_from_two_kinds_of_pairs_and_compares() -> None:
    recipe = load_recipe(Recipe, preset("evening"), ["photos=p"])
    stages = stage_recipes(recipe, Path("out"))
    translator, plain = stages["translator"], stages["plain"]
    assert translator.pair_folders == plain.pair_folders == (Path("out/pairs"), Path("out/redraw"))
    assert stages["redraw"].pairs == "redraw" and stages["redraw"].photo.photos == Path("p")
    assert translator.weights.style_nce > plain.weights.style_nce == 0
    assert replace(plain, weights=translator.weights) == translator


def test_missing_report_inputs_are_named_before_anything_is_trained(toy: Recipe, tmp_path: Path) -> None:
    with pytest.raises(DataError, match=r"clip: .*no\.mp4 doesn't exist"):
        run(replace(toy, clip=tmp_path / "no.mp4"), tmp_path / "out")
    with pytest.raises(ConfigError, match="unknown style 'magic'"):
        run(replace(toy, beside=("magic",)), tmp_path / "out")
    assert not (tmp_path / "out").exists()


@pytest.mark.slow
def test_a_dry_run_names_what_is_missing_and_no_stage_makes(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], fixed_memory_estimate: None
) -> None:
    out = tmp_path / "out"
    small = [word for setting in TOY for word in ("--set", setting)]
    with pytest.raises(SystemExit) as left:
        main(["train", "chain", "--preset", "tiny", "--photos", str(tmp_path / "p"), "--anime",
              str(tmp_path / "a"), "--out", str(out), "--dry-run", *small])  # fmt: skip
    assert left.value.code == 0 and not out.exists()
    said = capsys.readouterr().err
    missing = [line.partition("missing: ")[2] for line in said.splitlines() if "missing: " in line]
    assert {line.partition(":")[0] for line in missing} == {"images", "photos", "paintings", "examples"}
    assert said.count("GB") >= 3 and said.count("images per process at 32 px") == 3  # as the first stage's


def test_the_options_of_the_chain_are_refused_elsewhere(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as left:
        main(["train", "flow", "--preset", "tiny"])
    assert left.value.code == 2 and "only to chain" in capsys.readouterr().err


def test_curves_show_what_was_logged_twice_and_nothing_else() -> None:
    log = [{"step": float(i), "a": float(i), **({"b": 1.0} if i == 3 else {})} for i in range(1000)]
    drawn = line_chart(log, ("a", "b", "c"))
    assert drawn.count("<polyline") == 1 and drawn.count(",") < 600
    assert line_chart(log, ("b",)) == ""


@pytest.mark.parametrize("name", ["smoke", "tiny", "evening"])
def test_the_translator_of_a_short_preset_starts_from_its_input(name):
    torch.manual_seed(0)
    recipe = load_recipe(Recipe, preset(name), []).translator
    (net,) = build_networks(recipe, supervised=True)["g"].children()
    photos = torch.nn.functional.interpolate(torch.rand(2, 3, 4, 4), 64)
    with torch.no_grad():
        assert measure_contrast(photos, net(photos)) > 0.85


def test_a_translator_that_draws_grey_or_noise_is_reported():
    photos, noise = torch.rand(2, 4, 3, 32, 32, generator=torch.Generator().manual_seed(0))
    for result, is_lost in (0.1 * photos + 0.45, True), (noise, True), (0.6 * photos + 0.4, False):
        contrasts = {"translator": measure_contrast(photos, result), "lite": 1.0}
        message = describe_lost_image([{"name": name, "contrast": one} for name, one in contrasts.items()])
        assert ("the stage translator failed" in (message or "")) == is_lost


@pytest.mark.parametrize(("name", "left"), [("quick", "1:30 left"), ("paper", "16:39 left")])
def test_the_command_shows_no_more_time_left_than_the_limit_allows(name, left, tmp_path, monkeypatch, capsys):
    def run(*_, progress, **options):
        progress(Progress(1, 1000, {}, 1.0, 90.0))  # without a limit, that time is only the stage's

    monkeypatch.setattr("scenivid.training.chain.run.run", run)
    monkeypatch.setattr(chain, "summarize", lambda *_: ["the summary"])
    monkeypatch.setattr("scenivid.progress.RateEstimator.update", lambda *_: 1.0)
    with pytest.raises(SystemExit, match="0"):
        main(["train", "chain", "--preset", name, f"--photos={tmp_path}", f"--anime={tmp_path}"])
    messages = capsys.readouterr().err
    assert left in messages and messages.endswith("\nthe summary\n")


@pytest.mark.parametrize(
    ("kd", "verdict"),
    [
        (0.11, "further from"),
        (0.05, "not measurably closer"),
        (0.015, "75 % closer"),
        (-0.01, "100 % closer"),
    ],
)
def test_the_summary_says_how_close_the_style_came_and_what_to_run(kd, verdict, tmp_path):
    photos = {"name": "photographs", "kd": 0.06, "kd_error": 0.01, "colour": 0.1, "contrast": 1}
    sets = [photos, photos | {"name": "translator"}, photos | {"name": "lite", "kd": kd, "colour": 0.04}]
    stages = [{"name": "lite", "step": 50, "steps": 200, "seconds": 60}]
    (tmp_path / "figures.json").write_text(json.dumps({"sets": sets, "stages": stages}))
    text = "\n".join(summarize(Recipe(anime=Path("my art")), tmp_path))
    assert "colours: 60 % closer" in text and f"overall look: {verdict}" in text
    assert "the time limit stopped these stages early: lite (50 of 200 steps)" in text
    assert "--set minutes=none" in text and not load_recipe(Recipe, preset("quick"), ["minutes=none"]).minutes
    assert ("scenivid styles learn 'my art'" in text) == ("%" not in verdict)


def test_a_drawn_style_that_only_beats_the_photos_has_not_helped(tmp_path):
    row = {"kd": 0.06, "kd_error": 0.01, "colour": 0.04, "contrast": 1}
    sets = [row | {"name": name} for name in ("translator", "lite", "untrained default")]
    sets.append(row | {"name": "photographs", "colour": 0.1})
    (tmp_path / "figures.json").write_text(json.dumps({"sets": sets, "stages": []}))
    expected = "training did not help: the style is no closer than the built-in style `scene`"
    assert expected in summarize(Recipe(), tmp_path)


def test_a_distillation_that_has_begun_does_not_become_a_drawn_style(tmp_path):
    (tmp_path / "lite").mkdir()
    (tmp_path / "lite" / "recipe.toml").write_text('program = "style"')
    planned = stage_recipes(load_recipe(Recipe, preset("quick")), tmp_path)["lite"]
    resumed = with_saved_settings(planned, tmp_path / "lite")
    assert not resumed.drawn and resumed.examples is None
