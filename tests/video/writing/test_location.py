"""A result that keeps the location of its source says so, and by default it has no trace of it."""

import io
from fractions import Fraction

import av
import pytest
from make_clips import write_clip
from PIL import ExifTags, Image

import scenivid
from scenivid.cli import main
from scenivid.stages.shots import SegmentLengths
from scenivid.video.writing import location

LATITUDE = "48.8577"
POSITION = f"+{LATITUDE}+002.2950+035.000/"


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


def _video(path, tags=(), track_tags=(), subtitle=None, attachment=None, data=None):
    plain = write_clip(path.with_name("plain.mp4")).path
    options = {"movflags": "+use_metadata_tags"} if path.suffix == ".mov" else {}
    with av.open(str(plain)) as source, av.open(str(path), "w", container_options=options) as output:
        image = output.add_stream_from_template(source.streams.video[0])
        output.metadata.update({"title": "Holiday", **dict(tags)})
        image.metadata.update(track_tags)
        if attachment:
            output.add_attachment(*attachment)
        if subtitle:
            track = output.add_mux_stream("srt", time_base=Fraction(1, 1000))
        if data:
            track = output.add_data_stream("bin_data")
            track.time_base = Fraction(1, 1000)
        output.start_encoding()
        if subtitle or data:
            packet = av.Packet((subtitle or data).encode())
            packet.stream, packet.pts, packet.dts, packet.duration = track, 0, 0, 100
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


def test_ordinary_subtitles_and_tags_stay_without_a_note(tmp_path):
    tags = {"comment": "Relocation, take 2", "geometry": "16:9"}
    source = _video(tmp_path / "in.mkv", tags, subtitle="The GPS says we are 12.5 miles north")
    assert not _warns(_stylize(source, tmp_path / "kept.mkv", strip_location=False))
    _stylize(source, tmp_path / "stripped.mkv")
    assert (tmp_path / "kept.mkv").read_bytes() == (tmp_path / "stripped.mkv").read_bytes()


@pytest.mark.parametrize("output", ["out.jpg", "out.png", "out.webp", "frames"])
def test_a_photograph_loses_its_position_and_keeps_its_camera_data(tmp_path, output):
    source = tmp_path / "in.jpg"
    source.write_bytes(_photograph())
    for strip in (False, True):
        notes = _stylize(source, tmp_path / output, strip_location=strip, overwrite=True)
        (result,) = tmp_path.glob("frames/*") if output == "frames" else [tmp_path / output]
        data = result.read_bytes()
        assert _warns(notes) == location.is_geotagged(data) == (LATITUDE.encode() in data) == (not strip)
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
            assert not location.has_position(image.getexif())
