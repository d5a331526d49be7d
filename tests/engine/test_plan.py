"""The planner, as a table: settings and facts go in, a plan comes out, and nothing is loaded."""

from __future__ import annotations

import logging
from dataclasses import FrozenInstanceError, replace
from pathlib import Path
from typing import Any

import pytest

from scenivid.engine.build import Request, build
from scenivid.engine.facts import DeviceFacts, ModelFacts, SourceFacts
from scenivid.engine.plan import Plan, make_plan
from scenivid.engine.settings import StylizeSettings
from scenivid.motion.dis import Effort
from scenivid.pixels import Layout
from scenivid.styles.card import ModelCard

CARD = ModelCard(name="any", architecture="own")
HD = SourceFacts((1080, 1920), layout=Layout("bt709", False))
FAST = ModelFacts("model", CARD, preferred_side=720, context=16, stateless=True, ink=0.5)
RECURRENT = ModelFacts("model", CARD, preferred_side=540, strength=0.8)
GAPS = ModelFacts("prestylized", CARD, preferred_side=480, has_gaps=True)
KEYFRAMES = ModelFacts("keyframes", CARD, preferred_side=540, stateless=True)
IDENTITY = ModelFacts("identity", CARD)
DRAWN = ModelFacts("model", replace(CARD, flats=1.0), preferred_side=540, stateless=True, ink=0.5)
WEAK = replace(DRAWN, strength=0.25)
CELS = {"layers": "on", "faces": "anime", "glow": 0.5}
SCENE = {"style": "scene"}
CPU, GPU = DeviceFacts("cpu", 8), DeviceFacts("cuda:0", 8)
TINY, LIVE = SourceFacts((144, 256)), replace(HD, live=True)

# fmt: off
TABLE = [
    ({}, HD, FAST, CPU,
     dict(small=(720, 1280), tensors=False, yuv=True, bands=None, interval=1, batch=1, workers=4, ink=0.5,
          queue_depth=1, flow="auto", reported={}, notes=0)),
    ({"glow": 0.5}, HD, FAST, DeviceFacts("cpu", 2), dict(bands=3, workers=2)),
    ({"inference_size": "full"}, HD, FAST, CPU, dict(bands=4)),
    ({"quality": "best", "glow": 0.5}, HD, FAST, DeviceFacts("cpu", 2), dict(bands=None, workers=2)),
    ({"quality": "draft"}, HD, FAST, CPU, dict(small=(360, 640), effort=Effort.ROUGH, interval=1)),
    ({"quality": "draft"}, HD, RECURRENT, CPU, dict(interval=4, reported={"interpolate": 4})),
    ({"quality": "draft"}, LIVE, RECURRENT, CPU, dict(interval=1, reported={})),
    ({"quality": "draft"}, HD, RECURRENT, GPU, dict(tensors=True, interval=1)),
    ({}, TINY, FAST, CPU, dict(small=(144, 256), queue_depth=2)),
    ({"inference_size": "full", "ink": 0.0}, HD, FAST, CPU, dict(small=(1080, 1920), ink=0.0)),
    ({"inference_size": 200}, HD, FAST, CPU, dict(small=(200, 356))),
    ({"guard": "on"}, HD, FAST, CPU, dict(guard=True)),
    ({"like": Path("a.png")}, HD, FAST, CPU, dict(workers=1)),
    ({"consistency": 0.0}, HD, FAST, CPU, dict(flow="none", consistency=0)),
    ({"flow": "none"}, HD, FAST, CPU, dict(flow="none", interval=1)),
    ({"strength": 0.4}, HD, RECURRENT, CPU, dict(blend=0.5, workers=1)),
    ({}, HD, FAST, GPU, dict(tensors=True, yuv=False, batch=18, bands=None, flow="auto", queue_depth=1)),
    ({}, HD, FAST, replace(GPU, free_memory=2**32), dict(batch=4, serial=False)),
    ({}, HD, FAST, replace(GPU, free_memory=0), dict(batch=1)),
    ({}, HD, FAST, replace(GPU, name="mps"), dict(tensors=True, serial=True)),
    ({"twos": True}, HD, FAST, replace(GPU, name="mps"), dict(tensors=False, serial=True)),
    ({}, TINY, FAST, GPU, dict(batch=32)),
    ({"batch": 3}, HD, FAST, replace(CPU, tensors=True), dict(tensors=True, batch=3)),
    ({"interpolate": 3}, HD, FAST, CPU,
     dict(interval=3, flow="dis", reported={"interpolate": 3})),
    ({"interpolate": "auto"}, HD, FAST, GPU, dict(tensors=True, interval=1, reported={"interpolate": 1})),
    ({"interpolate": "auto"}, HD, RECURRENT, GPU,
     dict(tensors=False, interval=4, flow="dis", reported={"interpolate": 4, "planes": True})),
    ({"interpolate": 2, "flow": "raft-small"}, HD, FAST, GPU, dict(tensors=True, interval=1, notes=1)),
    ({"twos": True, "interpolate": 2}, HD, FAST, CPU,
     dict(twos=True, interval=1, notes=0, reported={"interpolate": 1, "twos": True})),
    ({"twos": True, "consistency": 0.0}, HD, FAST, CPU,
     dict(consistency=0, notes=1, reported={"twos": False})),
    ({"twos": True}, HD, GAPS, CPU, dict(twos=False, interval=4, notes=1)),
    ({"quality": "draft"}, HD, GAPS, CPU, dict(small=(480, 854))),
    ({"carried": Path("keys")}, HD, KEYFRAMES, GPU,
     dict(tensors=False, consistency=0, reported={"planes": True})),
    ({"inference_size": 200}, HD, IDENTITY, CPU, dict(small=(1080, 1920), consistency=0.0, flow="none")),
    ({"twos": True}, HD, None, CPU, dict(small=(1080, 1920), yuv=True, consistency=0, notes=1)),
    ({}, HD, None, GPU, dict(tensors=False, yuv=False, batch=1)),
    ({}, HD, DRAWN, CPU, dict(small=(540, 960), layered=False, matte=False, strokes=(1080, 1920), flats=1)),
    (CELS, HD, DRAWN, CPU, dict(small=(540, 960), layered=True, matte=True, faces=1, glow=0.5, ink=0.5)),
    (SCENE, HD, DRAWN, CPU, dict(small=(540, 960), layered=True, inbetweens=True, notes=0)),
    (SCENE, HD, DRAWN, GPU, dict(small=(540, 960), layered=True, tensors=True, flow="auto")),
    (SCENE, replace(HD, still=True), DRAWN, CPU, dict(small=(720, 1280))),
    (SCENE, TINY, DRAWN, CPU, dict(small=(216, 384))),
    (SCENE, HD, DRAWN, DeviceFacts("cpu", 2), dict(workers=1, queue_depth=2)),
    (CELS, HD, DRAWN, DeviceFacts("cpu", 2), dict(workers=1, queue_depth=1)),
    (SCENE, SourceFacts((360, 640)), DRAWN, CPU, dict(small=(448, 796))),
    (SCENE | {"sky": "day"}, HD, DRAWN, CPU, dict(small=(540, 960))),
    (SCENE | {"quality": "draft"}, HD, DRAWN, CPU, dict(small=(360, 640))),
    (SCENE | {"quality": "best"}, HD, DRAWN, CPU, dict(small=(1080, 1920))),
    (CELS | {"quality": "best"}, HD, DRAWN, CPU, dict(small=(1080, 1920))),
    (CELS | {"quality": "draft"}, HD, DRAWN, CPU, dict(small=(360, 640), interval=1, inbetweens=True)),
    ({"quality": "draft"}, HD, DRAWN, CPU, dict(interval=4, strokes=(360, 640), inbetweens=False)),
    (CELS, HD, replace(DRAWN, context=16), CPU,
     dict(inbetweens=True, bands=2, step_motion=False, effort=Effort.SHARP)),
    (CELS | {"interpolate": 2}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS | {"quality": "best"}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS | {"twos": True}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS | {"only": "people"}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS | {"flow": "none"}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS | {"hdr": "keep"}, HD, DRAWN, CPU, dict(inbetweens=False)),
    (CELS, LIVE, DRAWN, CPU, dict(inbetweens=False)),
    (CELS, HD, DRAWN, GPU, dict(inbetweens=False)),
    (CELS, SourceFacts((400, 720)), DRAWN, CPU, dict(small=(540, 972), strokes=(400, 720))),
    (CELS, SourceFacts((512, 512)), DRAWN, CPU, dict(small=(512, 512))),
    (CELS, TINY, DRAWN, GPU, dict(small=(216, 384))),
    (CELS | {"quality": "draft"}, TINY, DRAWN, CPU, dict(small=(144, 256))),
    (CELS | {"inference_size": "full"}, TINY, DRAWN, CPU, dict(small=(144, 256))),
    (CELS | {"inference_size": 720}, TINY, DRAWN, CPU, dict(small=(144, 256))),
    ({}, TINY, DRAWN, CPU, dict(small=(144, 256))),
    (CELS | {"line_width": 2}, HD, DRAWN, CPU, dict(lines=2, face_lines=2, notes=0)),
    (CELS | {"strength": 0.25}, HD, WEAK, CPU,
     dict(flats=0.25, lines=0.5, face_lines=0.5, ink=0.25, glow=0.125, faces=1 / 64, blend=1)),
    (CELS | {"strength": 0.25, "layers": "off"}, HD, WEAK, CPU,
     dict(flats=0.25, lines=1, face_lines=1, ink=0.5, glow=0.5, faces=1)),
    (CELS | {"line_width": 2}, HD, FAST, CPU, dict(drawing=None, matte=False, face_lines=1, notes=1)),
]
# fmt: on


def _summary(plan: Plan) -> dict[str, Any]:
    return vars(plan) | {
        "small": plan.format.inference_size,
        "yuv": plan.format.layout is not None,
        "bands": plan.bands and len(plan.bands.tops),
        "interval": plan.schedule.interval,
        "twos": plan.schedule.kind == "twos",
        "inbetweens": plan.schedule.kind == "inbetweens",
        "workers": plan.threads.workers,
        "notes": len(plan.notes),
        "layered": plan.drawing and plan.drawing.layered,
        "strokes": plan.drawing and plan.drawing.stroke_size,
        "flats": plan.drawing and plan.drawing.options.amount,
        "lines": plan.drawing and plan.drawing.options.line_width,
        "face_lines": plan.effects.line_width,
        "faces": plan.effects.faces,
        "glow": plan.effects.glow,
    }


@pytest.mark.parametrize(("options", "source", "model", "device", "expected"), TABLE)
def test_the_plan_follows_from_the_settings_and_the_facts(options, source, model, device, expected) -> None:
    plan = make_plan(StylizeSettings(**{"style": "aozora"} | options), source, model, device)
    assert {name: _summary(plan)[name] for name in expected} == expected
    assert plan == make_plan(StylizeSettings(**{"style": "aozora"} | options), source, model, device)
    if model is not None:
        assert {"inference size", "backend", "workers", "batch"} <= set(plan.reasons)
        assert plan.reasons["frame schedule"].startswith(plan.schedule.kind)


def test_a_plan_is_frozen() -> None:
    plan = make_plan(StylizeSettings("aozora"), HD, FAST, CPU)
    with pytest.raises(FrozenInstanceError):
        plan.batch = 2  # type: ignore[misc]


def test_build_logs_the_reasons_for_verbose(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.DEBUG, "scenivid"):
        build(Request(StylizeSettings(style="none", glow=0.5), (64, 96)))
    assert "backend: planes, which are faster on a CPU" in caplog.messages
    assert any(message.startswith("after loading: device cpu, flow none") for message in caplog.messages)


@pytest.mark.parametrize(
    ("options", "model", "expected"),
    [
        ({}, FAST, False),
        ({"twos": True}, FAST, False),
        ({"interpolate": 3}, FAST, True),
        ({"flow": "none"}, FAST, True),
        ({"style": "none"}, IDENTITY, True),
    ],
)
def test_effects_share_the_flow_of_deflickering_if_it_links_the_frames_they_draw(options, model, expected):
    assert (
        make_plan(StylizeSettings(sky="day", **{"style": "aozora"} | options), HD, model, CPU).step_motion
        == expected
    )
    assert not make_plan(
        StylizeSettings(glow=0.5, **{"style": "aozora"} | options), HD, model, CPU
    ).step_motion
