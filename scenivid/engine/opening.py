"""Opens the source and the output of one pass over a video, and describes them in a request for `build`."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.engine.alpha_format import check_alpha_kept, choose_codec, decide_keyframe_alpha
from scenivid.engine.build import Request, select_device
from scenivid.engine.chain import Chain
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.output_size import output_format
from scenivid.engine.prestylized.reader import has_own_flicker, open_prestylized
from scenivid.engine.resume.encryption import read_key
from scenivid.engine.resume.journal import Journal
from scenivid.engine.schedule import needs_planes
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.engine.shots.looks import changes_any_shot
from scenivid.machine.lazy import torch
from scenivid.styles.interface import Stylizer
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_scanned, open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.writing.images.tags import keeps_profiles
from scenivid.video.writing.writer import VideoWriter, WriterSettings, is_standard_output, open_writer


class OpenFiles:
    """The reader and the writer of a pass, at the journal's boundary. `stack` closes them."""

    def __init__(
        self,
        source: Path,
        output: Path,
        settings: StylizeSettings,
        journal: Journal,
        stylizer: Stylizer | None,
        cache: ModelCache | None,
        replaces_output: bool,
        stack: ExitStack,
    ) -> None:
        self._source, self._settings, self._journal = source, settings, journal
        self._cache = cache or ModelCache()
        self._device = _choose_device(settings.device, settings.agreed)
        boundary, first = journal.boundary, journal.first_choices
        reading = replace(settings.reading, known_orders=first.known_orders)
        self._reading = replace(reading, keep_profiles=keeps_profiles(source, output))
        own_flicker = first.own_flicker and has_own_flicker(settings, source)
        seek_to = Fraction(boundary.last) if boundary and boundary.seeks else None
        self.reader = reader = stack.enter_context(self.open_reader(seek_to))
        stylizes = stylizer is not None or changes_any_shot(settings)
        self.colour = ColourConversion(reader.info, settings.hdr, settings.lut, stylizes)
        layer_alone, notes = decide_keyframe_alpha(settings, output)
        opening = open_prestylized(settings, reader, output, notes, reading)
        prestylized = None if own_flicker else stack.enter_context(opening)
        sized = prestylized.keep_size(settings) if prestylized and first.stylized_size else settings
        self.format = format = output_format(sized, self.colour.info, reader, output, layer_alone)
        reader.size = format.resized
        self.writer = writer = stack.enter_context(self._open_writer(output, stylizes, replaces_output))
        check_alpha_kept(output, settings, writer.notes)
        work_folder = None if is_standard_output(output) else journal.folder
        job_folder = journal.job_folder or work_folder
        if settings.shots and work_folder is None:  # the chains share one survey
            job_folder = Path(stack.enter_context(TemporaryDirectory()))
        needs_rgb = format.needs_rgb or (format.is_converted and not first.converted_planes)
        self.request = Request(
            settings,
            (format.info.height, format.info.width),
            self._device,
            writer.depth,
            stylizer,
            prestylized,
            stored=writer.stored if reader.stores and not needs_rgb else None,
            output_layout=None if format.needs_rgb else writer.stored,
            model_cache=self._cache,
            notes=notes,
            reader=reader,
            layer_alone=format.layer_alone,
            pixel_aspect=float(format.info.sample_aspect),
            first_models=journal.resolved.get("models"),
            colour_memory=first.colour_memory,
            own_flicker=own_flicker,
            work_folder=work_folder,
            job_folder=job_folder,
            key=read_key(source),
            known_orders=first.known_orders,
        )

    def open_reader(self, seek_to: Fraction | None) -> VideoReader:
        """Open the source at a frame's timestamp, or at the beginning."""
        settings, reading = self._settings, self._reading
        start, duration = settings.start, settings.duration
        batches = str(self._device).startswith("cuda") and not needs_planes(settings, settings.interpolate)
        if seek_to is not None and not batches and (scan := self._cache.scan(self._source, reading)):
            return open_scanned(scan, start, seek_to, reading, duration, settings.decoder)
        return open_video(self._source, settings.decoder, start, duration, reading, seek_to, batches=batches)

    def list_resolved(self, chain: Chain) -> dict[str, Any]:
        """What each 'auto' has been resolved to, for the journal and the report."""
        info = self.format.info
        resolved = {**chain.resolved, "decoder": self.reader.decoder, "encoder": self.writer.encoder}
        if self.format.is_converted and chain.stored:
            resolved["converted_to"] = "yuv420p"
        if info.color.tone_map != "standard":
            resolved["tone_map"] = info.color.tone_map
        if order := self._journal.resolved.get("order", self.reader.info.order):
            resolved["order"] = order
        if self.format.resized:
            resolved["output_size"] = f"{info.width}x{info.height}"
        return resolved

    def _open_writer(self, output: Path, stylizes: bool, replaces_output: bool) -> VideoWriter:
        settings = self._settings
        options = WriterSettings(
            choose_codec(output, settings),
            settings.crf,
            settings.overwrite or replaces_output,
            str(self._device),
            preset=settings.preset,
            pixel_format=settings.pixel_format,
            stream=settings.stream,
            encoder=settings.encoder,
            strip_location=settings.strip_location,
            audio=settings.audio,
            keep_cover=not stylizes and settings.outside != "transparent",
        )
        info = replace(self.format.info, frames=1) if self.format.is_still else self.format.info
        work = self._journal.for_writer()
        return open_writer(output, info, options, start=settings.start, duration=settings.duration, work=work)


def _choose_device(name: str, shared_folder: Path | None) -> str | torch.device:
    """Resolve `--device`; with 'auto', all jobs of a batch use the same one. 'cpu' doesn't import torch."""
    device = select_device(name)
    if name == "auto" and (shared := share_choice(shared_folder, "device", str(device))) != str(device):
        return select_device(shared)
    return device
