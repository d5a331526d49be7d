"""In the base installation, each pair of an input, an output, a style, an option and an entry point works."""

import re
import subprocess
import time
from pathlib import Path

import httpx2
import pytest
from combinations import FACTORS, Case, pairwise
from entry_points import STEPS

from scenivid.weights.wheel import FACES

# Most options turn inbetweens off, so pairs alone would seldom reach the default path of `anime`.
MAIN_JOB = [
    *(Case(input=kind) for kind in FACTORS["input"]),
    *(Case(output=output) for output in ("gif", "mov-prores", "folder")),
    *(Case(entry, "hlg") for entry in ("resume", "ui")),
    *(Case(entry, output="implied") for entry in ("batch", "frames", "FrameStylizer")),
]
CASES = list(dict.fromkeys([*MAIN_JOB, *pairwise(FACTORS)]))
PATIENCE_S = 300


@pytest.fixture(scope="module")
def web_ui(base_environment):
    command = ["scenivid", "ui", "--port", "0"]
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

    options |= {name: upload(options[name]) for name in ("mask", "like") if name in options}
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


@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
def test_each_kind_of_step_is_required_by_several_cases():
    observed = [case.steps for case in CASES if case.entry != "ui" and not case.refusal]
    assert [step for step in STEPS if sum(step in steps for steps in observed) < 5] == []
