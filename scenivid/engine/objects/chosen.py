"""The objects of a run: checks them, follows them before the first frame, and makes their stages."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING

from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack, follow_together
from scenivid.engine.request import Request
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import CheckpointError, ConfigError
from scenivid.imaging.planes import Plane
from scenivid.objects.carry import read_opacity
from scenivid.objects.selection import CEL_ACTIONS, ObjectEdit, Selection
from scenivid.progress import Meter, step_display
from scenivid.stages.objects.things import Thing, contains_face

if TYPE_CHECKING:
    from scenivid.anime.survey import Survey
    from scenivid.engine.people.face_paths import FaceSearch
    from scenivid.perception.people import PeopleModels
    from scenivid.perception.people_parser import Parser

_STEP = "following the objects"
"""The web UI recognizes this name."""


class ObjectTracks:
    """The tracks of a run's source, for any settings of its shots. It is thread-safe."""

    def __init__(self, request: Request) -> None:
        """Raises `ConfigError` if the source can be read only once."""
        self._request = request
        self._picker = ObjectPicker(request.open_analysis(), str(request.device))
        self._source = self._picker.source
        self._tracks: dict[Selection, ObjectTrack] = {}
        self._contains_face: dict[ObjectTrack, bool] = {}

    def list_things(self, has_cels: bool) -> list[Thing]:
        """Make each selection, so that a wrong one is reported before the first frame.

        Raises:
            ConfigError: an action needs cels, and the style has none.
            ConfigError, DependencyError, CheckpointError: as `ObjectPicker.matte`.
        """
        things = []
        for edit, track in self._list(self._request.settings):
            if edit.action in CEL_ACTIONS and not has_cels:
                raise ConfigError(
                    f"--object {edit} needs a style that draws cels: use --style anime or scene with"
                    " --layers on, or the action keep or only"
                )
            matte = read_opacity(track.selected)
            selected = self._picker.read([track.frame])[0], matte
            things.append(Thing(edit.action, partial(self._read, track), edit.colour, selected=selected))
        return things

    def assign_roles(
        self, things: Sequence[Thing], survey: Survey, models: PeopleModels, parser: Parser
    ) -> tuple[list[Thing], Survey]:
        """Find the people whose faces each selection contains, and add those that the survey has missed."""
        assigned = []
        for thing, (_, track) in zip(things, self._list(self._request.settings), strict=True):
            search, numbers = self._search_faces(track)
            roles = []
            for number in numbers:
                survey, role = survey.include(search.read_appearance(number, models, parser))
                roles.append(role)
            assigned.append(replace(thing, roles=roles))
        return assigned, survey

    def follow(self, spans: Iterable[tuple[StylizeSettings, range]]) -> dict[ObjectEdit, bool]:
        """Track those of these frames that the run has, and return whether each object appears in them."""
        tasks = [
            (edit, track, self._trim(settings, frames))
            for settings, frames in spans
            if settings.changes_image or settings.outside == "transparent"
            for edit, track in self._list(settings)
        ]
        update = Meter(step_display.get()).begin(_STEP)

        def report(done: int, total: int) -> None:
            if done < total:  # a full bar would mean that the run has ended
                update(done, total)

        follow_together([(track, frames) for _, track, frames in tasks], report)
        self._picker.footage.clear()
        found: dict[ObjectEdit, bool] = {}
        for edit, track, frames in tasks:
            found[edit] = found.get(edit, False) or bool(track.follow(frames))
        return found

    def describe(self, settings: StylizeSettings, frames: range, has_persons: bool) -> list[str]:
        """Identify what the objects change in these frames.

        Once any has `only`, all frames change. One that contains a face also counts where it isn't found,
        if the frames have a stage that recognizes people: it adds to the survey, and `only` covers that face.
        """
        found = self.follow([(settings, frames)])
        changes = [
            f"{track.key} {edit.action} {edit.colour}"
            for edit, track in self._list(settings)
            if found.get(edit) or (edit in found and has_persons and self._has_face(track))
        ]
        return changes + ["only"] * any(edit.action == "only" for edit in found)

    def _has_face(self, track: ObjectTrack) -> bool:
        if track not in self._contains_face:
            try:
                self._contains_face[track] = bool(self._search_faces(track)[1])
            except CheckpointError:  # without the face models, the run recognizes nobody
                self._contains_face[track] = False
        return self._contains_face[track]

    def _search_faces(self, track: ObjectTrack) -> tuple[FaceSearch, list[int]]:
        """Search the frame of a selection, and list the numbers of the faces that it contains."""
        from scenivid.engine.people.face_paths import FaceSearch

        time_s = Fraction(self._source.seconds(track.frame))
        search = FaceSearch(self._source, time_s, allow_face_models(self._request.settings))
        matte = read_opacity(track.selected)
        return search, [number for number, place in search.places.items() if contains_face(matte, place.head)]

    def _list(self, settings: StylizeSettings) -> list[tuple[ObjectEdit, ObjectTrack]]:
        edits = [ObjectEdit.parse(text, settings.start) for text in settings.object or ()]
        for edit in edits:
            if edit.selection not in self._tracks:
                self._tracks[edit.selection] = ObjectTrack(self._picker, edit.selection)
        return [(edit, self._tracks[edit.selection]) for edit in edits]

    def _trim(self, settings: StylizeSettings, frames: range) -> range:
        window = self._source.starts.window(settings.start, settings.duration)
        return range(max(frames.start, window.start), min(frames.stop, window.stop))

    def _read(self, track: ObjectTrack, pts: Fraction) -> Plane | None:
        matte = track.matte(self._source.index_of(pts))
        return None if matte is None else read_opacity(matte)


def follow_objects(spans: Sequence[tuple[Request, int, int | None]]) -> list[ObjectEdit]:
    """Track the objects of one source, and return those that appear nowhere.

    Args:
        spans: requests, each with its first and its last frame. None stands for the end of the run.
    """
    if not (spans := [span for span in spans if span[0].settings.object]):
        return []
    found = ObjectTracks(spans[0][0]).follow(
        (request.settings, range(first, sys.maxsize if last is None else last + 1))
        for request, first, last in spans
    )
    return [edit for edit, appears in found.items() if not appears]
