"""No image that is embedded in a source gets into a result that is drawn or cut out."""

import base64
import io
import random
import shutil
import zipfile

import av
import numpy as np
import pytest
from make_clips import write_clip
from PIL import ExifTags, Image

import scenivid
from scenivid.cli import main
from scenivid.stages.shots import SegmentLengths

NOTE = "omitted: may show the source as it was filmed"


def _image(rng, kind="jpeg", **options):
    file = io.BytesIO()
    pixels = np.frombuffer(rng.randbytes(16 * 16 * 3), np.uint8).reshape(16, 16, 3)
    Image.fromarray(pixels).save(file, kind, **options)
    return file.getvalue()


def _attach(output, rng):
    kind = rng.choice(["jpeg", "png", "webp", "bmp", "gif"])
    image = _image(rng, kind)
    output.add_attachment(f"cover.{kind}", f"image/{kind}", image)
    return image


def _disguise(output, rng):
    image = _image(rng)
    name, mimetype = rng.choice([("a.ttf", "font/ttf"), ("a.txt", "text/plain"), ("a", "application/x-data")])
    output.add_attachment(name, mimetype, image)
    return image


def _archive(output, rng):
    file, image = io.BytesIO(), _image(rng)
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr(zipfile.ZipInfo("photo.jpg"), image)
    output.add_attachment("trip.kmz", "application/zip", file.getvalue())
    return image


def _tag(output, rng):
    text = base64.b64encode(_image(rng)).decode()
    rng.choice([output, output.streams[0]]).metadata[rng.choice(["COMMENT", "THUMBNAIL"])] = text
    return text.encode()


def _source(path, rng, places=(_attach,)):
    """A video with an image in each of these places; returns it and the bytes of the images."""
    plain = write_clip(path.with_name("plain.mp4")).path
    with av.open(str(plain)) as source, av.open(str(path), "w") as output:
        video = output.add_stream_from_template(source.streams.video[0])
        images = [place(output, rng) for place in places]
        for packet in source.demux():
            if packet.size:
                packet.stream = video
                output.mux(packet)
    assert all(image in path.read_bytes() for image in images)
    return path, images


def _holds(path, images):
    return any(image in path.read_bytes() for image in images)


@pytest.mark.parametrize("seed", range(12))
def test_no_embedded_image_gets_into_a_changed_result(tmp_path, seed):
    rng = random.Random(seed)
    places = rng.sample([_attach, _disguise, _archive, _tag], rng.randint(1, 4))
    source, images = _source(tmp_path / "in.mkv", rng, places)
    Image.new("L", (112, 64), 255).save(tmp_path / "mask.png")
    suffix, options = rng.choice(
        [
            (rng.choice([".mp4", ".mov", ".mkv"]), {"saturation": 0.5}),
            (".mkv", {"saturation": 0.5, "resume": True}),
            (".mkv", {"shots": [{"at": "0", "saturation": 0.5}]}),
            (".mkv", {"mask": tmp_path / "mask.png", "outside": "transparent", "codec": "ffv1"}),
            (".mkv", {"painted_film": tmp_path / "plain.mp4"}),
        ]
    )
    output = tmp_path / f"out{suffix}"
    report = scenivid.stylize(source, output, style="none", strip_location=rng.random() < 0.5, **options)
    assert not _holds(output, images)
    assert any("omitted" in note for note in report.notes)


@pytest.mark.parametrize(
    "commands",
    [
        ["stylize in.mkv out/in.mkv --style none --saturation 0.5 --workers 2"],
        [
            "stylize in.mkv out/in.mkv --style none",
            "stylize in.mkv out/in.mkv --style none --saturation 0.5 --update",
        ],
        ["batch clips out --style none --saturation 0.5"],
        ["compare in.mkv plain.mp4 out/in.mkv"],
        ["compare in.mkv plain.mp4 out/in.mkv --shape 1:1"],
    ],
)
def test_no_command_copies_the_cover(tmp_path, monkeypatch, commands):
    monkeypatch.chdir(tmp_path)
    _, images = _source(tmp_path / "in.mkv", random.Random(1))
    (tmp_path / "out").mkdir()
    (tmp_path / "clips").mkdir()
    shutil.copy("in.mkv", "clips")
    for command in commands:
        with pytest.raises(SystemExit, match="0"):
            main(command.split())
    (result,) = tmp_path.glob("out/in*")
    assert not _holds(result, images)


def test_a_resumed_run_omits_the_cover_and_an_unchanged_video_keeps_it(tmp_path, monkeypatch):
    def stop(done, expected):
        if done > 4:
            raise KeyboardInterrupt

    monkeypatch.setattr("scenivid.engine.session.segment_lengths", lambda rate: SegmentLengths(2))
    source, images = _source(tmp_path / "in.mkv", random.Random(1))
    settings = scenivid.StylizeSettings("none", saturation=0.5, resume=True)
    with pytest.raises(KeyboardInterrupt):
        scenivid.stylize(source, tmp_path / "out.mp4", settings, stop)
    assert f"cover (png) {NOTE}" in scenivid.stylize(source, tmp_path / "out.mp4", settings).notes
    assert not _holds(tmp_path / "out.mp4", images)
    scenivid.stylize(source, tmp_path / "same.mp4", style="none")
    assert _holds(tmp_path / "same.mp4", images)


@pytest.mark.parametrize("output", ["out.jpg", "frames"])
def test_a_photograph_loses_its_previews_even_if_it_keeps_its_location(tmp_path, output):
    rng = random.Random(0)
    previews = [_image(rng), _image(rng)]
    exif = Image.Exif()
    exif[0xC7FF] = previews[0]
    exif[ExifTags.IFD.Exif] = {ExifTags.Base.MakerNote: b"Maker\0" + previews[1]}
    (source := tmp_path / "in.jpg").write_bytes(_image(rng, exif=exif))
    report = scenivid.stylize(source, tmp_path / output, style="none", saturation=0.5, strip_location=False)
    (result,) = tmp_path.glob("frames/*") if output == "frames" else [tmp_path / output]
    assert not _holds(result, previews)
    assert any(NOTE in note for note in report.notes)
