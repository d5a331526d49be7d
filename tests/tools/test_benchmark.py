"""The benchmark measures, resumes, and survives a section that fails."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import benchmark
import programs
import pytest
from benchmarks import all_clips, results, speed
from benchmarks.clips import CHOSEN, SAMPLE, TIMED, Clips, excerpt

import scenivid
from scenivid.cli.bench.baselines import ResourceUsage
from scenivid.video.open import probe
from scenivid.video.tonemap import REFERENCE_WHITE


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    folder = tmp_path_factory.mktemp("data")
    clip = excerpt(SAMPLE, folder / "clip.mp4", (128, 72), 8).read_bytes()
    (folder / "chosen").mkdir()
    for name in CHOSEN:
        (folder / "chosen" / f"{name}.mp4").write_bytes(clip)
    return folder


def test_an_excerpt_of_hdr_is_tone_mapped(tmp_path):
    source, hlg = excerpt(SAMPLE, tmp_path / "in.mp4", (128, 72), 2), tmp_path / "hlg.mp4"
    to_hlg = f"zscale=t=arib-std-b67:p=bt2020:m=bt2020nc:npl={REFERENCE_WHITE},format=yuv420p10le"
    words = "-i", source, "-vf", to_hlg, hlg
    subprocess.run([programs.ffmpeg().words[0], *words], check=True, capture_output=True)
    assert probe(hlg).color.hdr
    sdr = excerpt(hlg, tmp_path / "out.mp4", (128, 72), 2, crf=0)
    expected, result = (next(scenivid.frames(path, style="none")).pixels for path in (hlg, sdr))
    assert abs(expected.astype(float) - result).mean() < 3  # chroma is subsampled again


@pytest.mark.parametrize("frames", [1, 4])
def test_clips_of_different_rates_are_joined_frame_for_frame(tmp_path, frames):
    for name, rate_hz in zip(TIMED, (28, 16, 25), strict=True):
        pattern = "-f", "lavfi", "-i", f"testsrc=s=64x64:r={rate_hz}:d=1", tmp_path / f"{name}.mp4"
        subprocess.run([programs.ffmpeg().words[0], *pattern], check=True, capture_output=True)
    info = probe(Clips([tmp_path], tmp_path, 0.05).join_timed(frames, tmp_path / "joined.mp4"))
    assert (info.width, info.height, info.frames, info.rate_hz) == (96, 54, 3 * frames, 25)


def test_only_missing_sections_are_measured(data, tmp_path, monkeypatch):
    calls, path = [], tmp_path / "results.json"

    def measure(*_):
        calls.append(None)
        if len(calls) == 1:
            raise RuntimeError("the first section")
        yield "row", {"fps": [len(calls)]}

    def run(*words):
        benchmark.main(["--data", str(data), "--results", str(path), *words])
        return {name: one.figures["row"]["fps"][0] for name, one in results.load(path).items()}

    monkeypatch.setattr(all_clips, "clip_rows", measure)
    monkeypatch.setattr(speed, "timing_rows", measure)
    monkeypatch.setattr(benchmark, "describe_machine", lambda _: "a machine")
    monkeypatch.setattr(benchmark, "name_commit", lambda *_: "a commit")
    with pytest.raises(SystemExit, match="1"):
        run()
    assert run() == run() == {"timing": 2, "clips": 3}
    assert run("--only", "timing", "--redo") == {"timing": 4, "clips": 3}
    with pytest.raises(SystemExit, match="1"):  # without clips, nothing is discarded
        run("--redo", "--data", str(tmp_path))
    assert run() == {"timing": 4, "clips": 3}
    assert run("--only", "timing", "--redo") == {"timing": 5, "clips": 3}
    assert run("--only", "clips", "--redo") == {"timing": 5, "clips": 6}


def test_a_results_file_with_rounds_is_left_alone_with_advice(tmp_path, capsys):
    (path := tmp_path / "results.json").write_text(old := '{"speed": [{"commit": "eda6d01"}]}')
    with pytest.raises(SystemExit, match="2"):
        benchmark.main(["--results", str(path)])
    assert "1.6.0 or earlier: pass --results with a new file" in capsys.readouterr().err
    assert path.read_text() == old


def test_a_clip_that_fails_is_the_only_one_measured_again(data, tmp_path, monkeypatch, capsys):
    measured = []

    def measure_clip(name, *_):
        measured.append(name)
        if len(measured) == 1:
            raise RuntimeError("the first clip")
        return {"anime: stable": [1]}

    words = ["--data", str(data), "--results", str(tmp_path / "results.json"), "--only", "clips"]
    monkeypatch.setattr(all_clips, "measure_clip", measure_clip)
    monkeypatch.setattr(all_clips, "open_workers", lambda: ThreadPoolExecutor(1))
    monkeypatch.setattr(benchmark, "describe_machine", lambda _: "a machine")
    monkeypatch.setattr(benchmark, "name_commit", lambda *_: "a commit")
    with pytest.raises(SystemExit, match="1"):
        benchmark.main(words)
    with monkeypatch.context() as later, pytest.raises(SystemExit, match="1"):
        later.setattr(benchmark.results, "read_version", lambda: "99.0.0")
        benchmark.main(words)
    benchmark.main(words)
    assert measured == [*CHOSEN, CHOSEN[0]]
    out, messages = capsys.readouterr()
    assert "| Verdict: stable | 12 of 12 |" in out and "another version" in messages


def test_renders_that_share_a_flow_get_the_figures_of_eval_flicker(tmp_path):
    source, noisy = excerpt(SAMPLE, tmp_path / "in.mp4", (128, 72), 10), tmp_path / "noisy.mp4"
    noise = "-i", source, "-vf", "noise=alls=60:allf=t", noisy
    subprocess.run([programs.ffmpeg().words[0], *noise], check=True, capture_output=True)
    row = all_clips.measure_renders(source, {"noisy": noisy, "copy": source})
    report = scenivid.evaluate_flicker(source, noisy, device="cpu", perceptual=False)
    for key in "flicker", "drift", "drift_worst", "e_warp_over_source":
        assert row[f"noisy: {key}"] == [pytest.approx(report.value(key))]
    assert tuple(one for one in results.VERDICTS if row[f"noisy: {one}"] == [1]) == report.instabilities
    assert row["copy: stable"] == row["copy: e_warp_over_source"] == [1]


def test_a_comparison_resumes_at_the_next_style_and_keeps_its_renders(data, tmp_path, monkeypatch, capsys):
    other = tmp_path / "other"
    (other / "scenivid").mkdir(parents=True)
    (other / "scenivid" / "__main__.py").touch()
    rendered = []

    def used(program, source, result=tmp_path / "out.mp4"):
        frames = probe(source).frames
        frame_s = 0.125 if program == programs.ffmpeg() else 0.25 if "scene" in program.words else 0.5
        if program.tree == other:
            frame_s = 1
            if frames > programs.START_FRAMES:
                rendered.append(result.stem)
                if len(rendered) == 2:
                    raise KeyboardInterrupt
        result.write_bytes(source.read_bytes())
        return ResourceUsage(3 + frames * frame_s, 3 + frames * frame_s, 100)

    def run(*words):
        paths = "--data", data, "--results", tmp_path / "results.json", "--keep", tmp_path / "kept"
        benchmark.main([*map(str, (*paths, *words)), "--toy", "--only", "timing"])

    monkeypatch.setattr(programs.Program, "used", used)
    monkeypatch.setattr(benchmark, "describe_machine", lambda _: "a machine")
    monkeypatch.setattr(benchmark, "name_commit", lambda *_: "a commit")
    with pytest.raises(SystemExit, match="130"):
        run("--before", other)
    assert not results.completed(results.load(tmp_path / "results.json"))
    with pytest.raises(SystemExit, match="1"):
        run()
    run("--before", other)
    assert rendered == ["timed-anime", "timed-scene", "timed-scene"]
    out, messages = capsys.readouterr()
    assert "another --before" in messages
    assert " | 2.0 | 500 | 4.0 | 4.5 | 100 | 2.00 | 0.50 | 1.00 |" in out
    # The sources have only eight frames.
    assert [probe(file).frames for file in tmp_path.glob("kept/*/*.mp4")] == [30] * 5


def test_the_cost_of_a_frame_includes_neither_start_up_nor_compiling(data, tmp_path, monkeypatch):
    compiled = set()

    def used(program, source, result=tmp_path / "out.mp4"):
        seconds = 3 + probe(source).frames * (0.125 if program == programs.ffmpeg() else 0.5)
        if "--log-file" in program.words and (program, source, result) not in compiled:
            compiled.add((program, source, result))
            result.with_suffix(".mp4.log").write_text("Compiling kernels")
            seconds += 60
        return ResourceUsage(2 * seconds, seconds, 100)

    monkeypatch.setattr(programs.Program, "used", used)
    row = dict(speed.timing_rows(Clips([data], tmp_path, 0.05), 8, None, ()))["scene"]
    assert row == {"fps": [2], "CPU, ms": [1000], "× FFmpeg": [4], "Start-up, s": [4.5], "MB": [100]}


def test_a_timed_program_caches_its_bytecode(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.delenv("PYTHONPYCACHEPREFIX", raising=False)
    (tmp_path / "module.py").touch()
    programs.Program((sys.executable, "-c", "import module"), tmp_path).used(tmp_path / "in.mp4")
    assert list(tmp_path.glob("__pycache__/module.*.pyc"))
