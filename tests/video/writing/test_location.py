"""A result that keeps the location of its source says so, and by default it has no trace of it."""

import io
import struct
from fractions import Fraction

import av
import pytest
from captioned import captioned, words
from make_clips import write_clip
from PIL import ExifTags, Image

import scenivid
from scenivid.cli import main
from scenivid.stages.shots import SegmentLengths
from scenivid.video.writing.location import reveals_location
from scenivid.video.writing.privacy.guard import Guard, Privacy

LATITUDE = "48.8577"
POSITION = f"+{LATITUDE}+002.2950+035.000/"
PAIR = f"{LATITUDE}, 2.2950"
ASS = """[Script Info]
ScriptType: v4.00+
Title: {}
Video AR Value: 1.777778
Video Zoom Percent: 0.625000

[V4+ Styles]
Style: Default,Arial,20,16777215,16711680,&H00000000,0,0,0,0,0,100,100,0,0,1,2.3456,1.2345,2,10,10,10,1

[Events]
Format: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text
"""
FONT = b"\0\1\0\0" + bytes(range(256)) + "Version 2.0371;".encode("utf-16-be")


def _stylize(source, output, **options):
    return scenivid.stylize(source, output, scenivid.StylizeSettings(style="none", **options)).notes


def _warns(notes):
    return any("pass --strip-location" in note for note in notes)


def _photograph():
    exif = Image.Exif()
    exif[ExifTags.Base.Model] = "Camera"
    exif[ExifTags.IFD.GPSInfo] = {
        ExifTags.GPS.GPSLatitude: (48.0, 51.0, 27.7),
        ExifTags.GPS.GPSMapDatum: LATITUDE,
    }
    exif[ExifTags.IFD.Exif] = {ExifTags.Base.MakerNote: LATITUDE.encode(), ExifTags.Base.ISOSpeedRatings: 400}
    file = io.BytesIO()
    xmp = f'<rdf:Description exif:GPSLatitude="{LATITUDE}N"/>'.encode()
    Image.new("RGB", (32, 24), "teal").save(file, "JPEG", exif=exif, xmp=xmp)
    return file.getvalue()


def _add_subtitles(output, codec, header=None):
    if header is None:
        return output.add_mux_stream(codec, time_base=Fraction(1, 1000))
    with av.open(io.BytesIO(header.encode()), format=codec) as script:
        return output.add_stream_from_template(script.streams[0], opaque=True)


def _sample(text, rest=b""):
    """A sample of mov_text."""
    return len(text).to_bytes(2) + text + rest


def _video(path, tags=(), track_tags=(), subtitle=None, attachment=None, data=None, chapters=()):
    """`subtitle` is a line of SubRip, or a codec, its packets and optionally its header."""
    codec, cues, *header = ("srt", [subtitle]) if isinstance(subtitle, str) else subtitle or ("", [])
    plain = write_clip(path.with_name("plain.mp4")).path
    options = {"movflags": "+use_metadata_tags"} if path.suffix == ".mov" else {}
    with av.open(str(plain)) as source, av.open(str(path), "w", container_options=options) as output:
        image = output.add_stream_from_template(source.streams.video[0])
        output.metadata.update({"title": "Holiday", **dict(tags)})
        image.metadata.update(track_tags)
        if attachment:
            output.add_attachment(*attachment)
        if subtitle:
            track = _add_subtitles(output, codec, *header)
        times = {"time_base": Fraction(1, 10)}
        output.set_chapters(
            [
                {"id": n, "start": n, "end": n + 1, "metadata": {"title": title}, **times}
                for n, title in enumerate(chapters)
            ]
        )
        if data:
            track = output.add_data_stream("bin_data")
            track.time_base = Fraction(1, 1000)
        output.start_encoding()
        for time, cue in enumerate([data] if data else cues):
            packet = av.Packet(cue.encode() if isinstance(cue, str) else cue)
            packet.stream, packet.time_base = track, Fraction(1, 1000)
            packet.pts, packet.dts, packet.duration = time, time, 1 if len(cues) > 1 else 100
            output.mux(packet)
        for packet in source.demux():
            if packet.size:
                packet.stream = image
                output.mux(packet)
    return path


def _shots(folder):
    (shots := folder / "shots").mkdir()
    _video(folder / "in.mp4", {"location": POSITION}).rename(shots / "in.mp4")
    (shots / "in.jpg").write_bytes(_photograph())
    return shots


def _holds_position(path):
    with av.open(str(path)) as file:
        return LATITUDE in str(file.metadata) or LATITUDE.encode() in path.read_bytes()


SOURCES = {
    "android": (".mp4", ".mp4", {"tags": {"location": POSITION}}),
    "iphone": (".mov", ".mp4", {"tags": {"com.apple.quicktime.location.ISO6709": POSITION}}),
    "iphone to webm": (".mov", ".webm", {"tags": {"com.apple.quicktime.location.ISO6709": POSITION}}),
    "comment": (".mkv", ".mov", {"tags": {"comment": f"at {POSITION}"}}),
    "track tag": (".mkv", ".mkv", {"track_tags": {"GPSLatitude": LATITUDE}}),
    "drone": (".mkv", ".mp4", {"subtitle": f"[iso : 100] [latitude: {LATITUDE}] [longitude: 2.2950]"}),
    "dashcam": (".mkv", ".mkv", {"subtitle": f"$GPRMC,123519,A,{LATITUDE},N"}),
    "gpx": (".mkv", ".mkv", {"attachment": ("ride.gpx", "application/gpx+xml", LATITUDE.encode())}),
    "cover": (".mkv", ".mp4", {"attachment": ("cover.jpg", "image/jpeg", _photograph())}),
    "timed metadata": (".mp4", ".mp4", {"data": f"GPS5 {LATITUDE}"}),
}


@pytest.mark.parametrize("kind", SOURCES)
def test_a_video_loses_its_location_or_keeps_it_on_request_with_a_note(tmp_path, kind):
    suffix, result, parts = SOURCES[kind]
    source = _video(tmp_path / f"in{suffix}", **parts)
    kept, stripped = tmp_path / f"kept{result}", tmp_path / f"stripped{result}"
    assert _warns(_stylize(source, kept, strip_location=False))
    assert _holds_position(kept)
    assert not _warns(_stylize(source, stripped))
    assert not _holds_position(stripped)
    with av.open(str(stripped)) as file:
        assert file.metadata["title"] == "Holiday"


HIDDEN = {
    "a late fix": (".mkv", {"subtitle": ("srt", ["ISO 100, no fix"] * 450 + [PAIR])}),
    "two cues": (".mkv", {"subtitle": ("srt", ["Hello"] * 199 + [f"A {LATITUDE}", "B 2.2950"])}),
    "UTF-16": (".mp4", {"subtitle": ("mov_text", [_sample(PAIR.encode("utf-16"))])}),
    "binary samples": (
        ".mp4",
        {"subtitle": ("mov_text", [_sample(b"PNDM" + struct.pack(">3i", 0, 5829, 273))])},
    ),
    "data after the text": (".mp4", {"subtitle": ("mov_text", [_sample(b"12 km/h", PAIR.encode())])}),
    "hexadecimal": (".mkv", {"subtitle": PAIR.encode().hex()}),
    "a caption track": (
        ".mov",
        {"subtitle": ("eia_608", [b"\xfc4.\xfc85\xfc77", b"\xfc 2\xfc.2\xfc95\xfc0\x80"])},
    ),
    "bitmaps": (".mkv", {"subtitle": ("hdmv_pgs_subtitle", [b"\x80\0\0"])}),
    "a header": (".mkv", {"subtitle": ("ass", ["0,0,Default,,0,0,0,,Hello"], ASS.format(PAIR))}),
    "a speaker": (
        ".mkv",
        {"subtitle": ("ass", [f"0,0,Default,{LATITUDE} 2.2950,0,0,0,,Hi"], ASS.format(""))},
    ),
    "a text file": (".mkv", {"attachment": ("notes.txt", "text/plain", PAIR.encode("utf-16"))}),
    "a renamed log": (".mkv", {"attachment": ("a.ttf", "font/ttf", f"<point>{PAIR}</point>".encode())}),
    "a font": (".mkv", {"attachment": ("a.ttf", "font/ttf", FONT + PAIR.encode("utf-16-be"))}),
    "an unknown file": (".mkv", {"attachment": ("flight.dat", "application/octet-stream", bytes(range(99)))}),
    "a file's name": (".mkv", {"attachment": (f"{PAIR}.txt", "text/plain", b"Hello")}),
    "two tags": (".mkv", {"tags": {"A": LATITUDE, "B": "2.2950"}}),
    "a chapter": (".mp4", {"chapters": ["Start", f"At {PAIR}", "End"]}),
}


@pytest.mark.parametrize("kind", HIDDEN)
def test_what_hides_a_position_or_cannot_be_read_is_omitted_with_one_note(tmp_path, kind):
    suffix, parts = HIDDEN[kind]
    source, output = _video(tmp_path / f"in{suffix}", **parts), tmp_path / f"out{suffix}"
    (note,) = _stylize(source, output)
    assert "--keep-location" in note
    assert not _holds_position(output)
    with av.open(str(output)) as file:
        assert {stream.type for stream in file.streams} <= {"video", "data"}
        titles = [chapter["metadata"]["title"] for chapter in file.chapters()]
    assert titles == (["Start", "Chapter 2", "End"] if "chapters" in parts else [])
    assert _warns(_stylize(source, output, strip_location=False, overwrite=True))


@pytest.mark.parametrize("kind", ["binary samples", "a late fix", "a text file"])
def test_a_stylized_result_keeps_telemetry_on_request(tmp_path, kind):
    suffix, parts = HIDDEN[kind]
    source, output = _video(tmp_path / f"in{suffix}", **parts), tmp_path / f"out{suffix}"
    assert _warns(_stylize(source, output, saturation=0.5, strip_location=False))
    with av.open(str(output)) as file:
        assert len(file.streams) == 2


def test_the_date_stays_when_other_tags_form_a_position():
    tags = {"creation_time": "2026-05-01T12:30:15.123456Z", "A": LATITUDE, "B": "2.2950"}
    assert Guard(Privacy()).filter_tags(tags).keys() == {"creation_time"}


def test_closed_captions_are_read_too(tmp_path):
    source = captioned(tmp_path / "in.mp4", [words((10, 30, "4.8577 2.2950"))])
    (note,) = _stylize(source, tmp_path / "out.mkv")
    assert note.startswith("closed captions omitted")
    with av.open(str(tmp_path / "out.mkv")) as file:
        assert not file.streams.subtitles


STYLE_BOX = struct.pack(">I4sH3H2B4s", 22, b"styl", 1, 0, 2, 1, 1, 18, b"\xff" * 4)
SIGN = r"1234,0,Default,,1000,1000,0,,{\pos(123.4567,76.5432)\frz12.3456}Sign{\p1}m 1.2345 2.3456 l 3.4567 4"
ORDINARY = {
    "dialogue": (".mkv", {"subtitle": "The GPS says we are 12.5 miles north"}),
    "Windows-1251": (".mkv", {"subtitle": ("srt", ["Привет".encode("cp1251")])}),
    "styled mov_text": (".mp4", {"subtitle": ("mov_text", [_sample(b"Hello", STYLE_BOX)])}),
    "a caption track": (".mov", {"subtitle": ("eia_608", [b"\xfc\x94\x20\xfcHI"])}),
    "typesetting": (".mkv", {"subtitle": ("ass", [SIGN], ASS.format("Episode 1"))}),
    "a font": (".mkv", {"attachment": ("a.TTF", "application/x-truetype-font", FONT)}),
    "a text file": (".mkv", {"attachment": ("credits.txt", "text/plain", b"Music: 2 songs, 3:45")}),
    "tags": (".mkv", {"tags": {"comment": "Relocation, take 2", "geometry": "16:9", "id": "0a1b" * 8}}),
    "chapters": (".mp4", {"chapters": ["00:00:00.000", "00:01:02.345", "Part 2.5"]}),
}


@pytest.mark.parametrize("kind", ORDINARY)
def test_ordinary_things_stay_without_a_note(tmp_path, kind):
    suffix, parts = ORDINARY[kind]
    source = _video(tmp_path / f"in{suffix}", **parts)
    kept, stripped = tmp_path / f"kept{suffix}", tmp_path / f"stripped{suffix}"
    assert _stylize(source, kept, strip_location=False) == _stylize(source, stripped) == ()
    assert kept.read_bytes() == stripped.read_bytes()


def test_a_photograph_keeps_only_the_exif_data_that_is_understood(tmp_path):
    exif = Image.Exif()
    exif[ExifTags.Base.Artist] = "Somebody"
    exif[ExifTags.Base.XPComment] = PAIR.encode("utf-16-le")
    exif[0xC7FF] = struct.pack(">2d", 48.8577, 2.295)
    exif[ExifTags.IFD.Exif] = {ExifTags.Base.UserComment: b"UNICODE\0" + "48°51'N 2°17'E".encode("utf-16-be")}
    Image.new("RGB", (32, 24)).save(tmp_path / "in.jpg", exif=exif)
    (note,) = _stylize(tmp_path / "in.jpg", tmp_path / "out.jpg")
    assert "XPComment" in note and "UserComment" in note
    with Image.open(tmp_path / "out.jpg") as image:
        assert image.getexif().keys() - {ExifTags.IFD.Exif} == {ExifTags.Base.Artist}
        assert not image.getexif().get_ifd(ExifTags.IFD.Exif)


@pytest.mark.parametrize("output", ["out.jpg", "out.png", "out.webp", "frames"])
def test_a_photograph_loses_its_position_and_keeps_its_camera_data(tmp_path, output):
    source = tmp_path / "in.jpg"
    source.write_bytes(_photograph())
    for strip in (False, True):
        notes = _stylize(source, tmp_path / output, strip_location=strip, overwrite=True)
        (result,) = tmp_path.glob("frames/*") if output == "frames" else [tmp_path / output]
        data = result.read_bytes()
        assert _warns(notes) == reveals_location(result) == (LATITUDE.encode() in data) == (not strip)
        with Image.open(result) as image:
            exif = image.getexif()
            assert exif[ExifTags.Base.Model] == "Camera"
            assert exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.ISOSpeedRatings] == 400


@pytest.mark.parametrize("flags", [[], ["--strip-location"], ["--keep-location"]])
@pytest.mark.parametrize(
    "command",
    [
        "stylize shots/in.mp4 out/in.mp4 --style none",
        "stylize shots/in.jpg out/in.jpg --style none",
        "deflicker shots/in.mp4 -o out/in.mp4",
        "compare shots/in.mp4 shots/in.mp4 out/in.mp4",
        "batch shots out --style none",
    ],
)
def test_a_command_keeps_the_location_only_on_request(tmp_path, monkeypatch, command, flags):
    monkeypatch.chdir(tmp_path)
    _shots(tmp_path)
    (tmp_path / "out").mkdir()
    with pytest.raises(SystemExit, match="0"):
        main([*command.split(), *flags])
    assert {_holds_position(path) for path in tmp_path.glob("out/in.*")} == {"--keep-location" in flags}


def test_a_writer_and_deflicker_video_remove_it_too(tmp_path):
    source = _shots(tmp_path) / "in.mp4"
    scenivid.deflicker_video(source, source, tmp_path / "steady.mp4")
    with (
        scenivid.open_video(source) as reader,
        scenivid.open_writer(tmp_path / "copy.mp4", reader.info, scenivid.WriterSettings()) as writer,
    ):
        for clip in reader.clips(4):
            writer.write(clip)
    assert not _holds_position(tmp_path / "steady.mp4")
    assert not _holds_position(tmp_path / "copy.mp4")


def test_a_batch_that_kept_the_location_stays_done_and_names_those_outputs(tmp_path):
    def run(**options):
        settings = scenivid.StylizeSettings("none", **options)
        results = scenivid.run_jobs(scenivid.find_jobs(tmp_path / "shots", tmp_path / "out", settings))
        return {result.output.name: (result.status, "GPS" in result.message) for result in results}

    _shots(tmp_path)
    _video(tmp_path / "gopro.mp4", data=f"GPS5 {LATITUDE}").rename(tmp_path / "shots" / "gopro.mp4")
    write_clip(tmp_path / "shots" / "nowhere.mkv")
    run(strip_location=False)
    located = dict.fromkeys(("in.jpg", "in.mp4", "gopro.mp4"), ("skipped", True))
    assert run() == located | {"nowhere.mkv": ("skipped", False)}
    run(overwrite=True)
    assert not any(_holds_position(tmp_path / "out" / name) for name in located)


@pytest.mark.parametrize("output", ["out.mp4", "out", "out/%03d.jpg", "out/%03d.webp"])
def test_a_run_that_began_with_the_location_continues_and_ends_without_it(tmp_path, monkeypatch, output):
    def stop(done, expected):
        if done > 4:
            raise KeyboardInterrupt

    monkeypatch.setattr("scenivid.engine.session.segment_lengths", lambda rate: SegmentLengths(2))
    source = _video(tmp_path / "in.mp4", {"location": POSITION})
    if output != "out.mp4":
        source = tmp_path / "photos"
        source.mkdir()
        for number in range(8):
            (source / f"{number}.jpg").write_bytes(_photograph())
    settings = scenivid.StylizeSettings("none", resume=True)
    with pytest.raises(KeyboardInterrupt):
        scenivid.stylize(source, tmp_path / output, settings, stop, strip_location=False)
    counts = []
    scenivid.stylize(source, tmp_path / output, settings, lambda done, expected: counts.append(done))
    assert counts[0] > 1
    if output == "out.mp4":
        assert not _holds_position(tmp_path / output)
        return
    frames = list(tmp_path.glob("out/*"))
    assert len(frames) == 8
    for frame in frames:
        assert LATITUDE.encode() not in frame.read_bytes()
        with Image.open(frame) as image:
            image.load()
            assert image.getexif()[ExifTags.Base.Model] == "Camera"
            assert ExifTags.IFD.GPSInfo not in image.getexif()
