"""In the base installation, each pair of an input, an output, a style, an option and an entry point works."""

import re
import subprocess
import time
from pathlib import Path

import httpx2
import pytest
from base_installation import find_program
from combinations import FACTORS, OUTPUTS, Case, pairwise
from footage import CAPTIONED_INPUTS

from scenivid.options import DEFAULT_STYLE
from scenivid.styles.presets import built_in

MAIN_JOB = [
    *(Case(input=kind) for kind in FACTORS["input"] if kind not in CAPTIONED_INPUTS),
    Case(output="gif"),
    *(Case(entry, "hlg") for entry in ("resume", "ui")),
    *(Case(entry, output="implied") for entry in ("batch", "frames", "FrameStylizer")),
]
"""The default style, with the inputs, outputs and entry points that the sweep doesn't have."""
OTHER_OUTPUTS = [
    Case(input=kind, output=output, style="aozora", timing="keep-hdr")
    for kind in ("alpha", "hlg", "odd", "vfr")
    for output in OUTPUTS
    if output not in FACTORS["output"]
]
OTHER_STYLES = [Case(style=style) for style in built_in() if style not in (*FACTORS["style"], DEFAULT_STYLE)]
OTHER_STYLES += [Case("resume", "alpha", "folder", "manga", extra="effects")]
KEYFRAMES = [
    Case("stylize", "alpha", "mov-prores", "cels", extra="mask"),
    Case("stylize", "rotated", "folder", "flow", "draft", "twos", "size"),
    Case("resume", "hlg", style="cels", timing="keep-hdr"),
    Case("resume", "odd", style="flow", extra="effects"),
    Case("frames", "vfr", "implied", "cels", extra="only"),
    Case("ui", style="flow"),
    Case("ui", "photo", "jpg", "cels"),
]
CASES = list(dict.fromkeys([*MAIN_JOB, *OTHER_OUTPUTS, *OTHER_STYLES, *KEYFRAMES, *pairwise(FACTORS)]))
PATIENCE_S = 300


@pytest.fixture(scope="module")
def web_ui(base_environment):
    command = [find_program("scenivid", base_environment), "ui", "--port", "0"]
    with subprocess.Popen(command, env=base_environment, stderr=subprocess.PIPE, text=True) as server:
        try:
            address = next(found[0] for line in server.stderr if (found := re.search(r"http://\S+/", line)))
            with httpx2.Client(base_url=address, timeout=PATIENCE_S, trust_env=False) as client:
                yield client
        finally:
            server.terminate()


def run_job(client, source, output, options):
    """Run a job of the web UI and download its result. Return its error, or None."""

    def upload(value):
        file, at, time_s = str(value).partition("@")
        answer = client.put(f"/api/uploads/{Path(file).name}", content=Path(file).read_bytes())
        return answer.json()["name"] + at + time_s

    if "mask" in options:
        options["mask"] = upload(options["mask"])
    if "painted" in options:
        options["painted"] = list(map(upload, options["painted"]))
    job = client.post("/api/jobs", json={"source": upload(source), **options}).json()
    deadline = time.monotonic() + PATIENCE_S
    while job.get("state") in ("queued", "running"):
        assert time.monotonic() < deadline
        time.sleep(0.1)
        job = client.get(f"/api/jobs/{job['id']}").json()
    if not job["error"]:
        output.write_bytes(client.get(job["result"]).content)
    return job["error"]


@pytest.mark.parametrize("case", CASES, ids=" ".join)
def test_a_job_gives_its_frames_or_a_known_refusal(case, inputs, run_in_base, tmp_path, request):
    source = inputs[case.input]
    output = case.output_path(source, tmp_path)
    if case.entry == "ui":
        options = case.options(source) | {"format": case.output}
        error = run_job(request.getfixturevalue("web_ui"), source.path, output, options)
    else:
        error, steps = run_in_base(case.entry, source.path, output, case.options(source))
        assert error or case.steps <= set(steps)
    if case.refusal:
        assert case.refusal in error
        assert not output.exists()
    else:
        assert error is None, error
        case.check_result(source, output)
