"""Surveys the sources of a batch together, and gives each job its part of their cast.

    .scenivid/cast.states     the characters, and where each source shows them; it stays
    .scenivid/faces/          each source's surveyed faces, encrypted; removed when the batch ends

The second is only a cache, through which shards divide the survey. A job that misses its file there surveys
its own source again, with the same result.
"""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, partial
from pathlib import Path

from scenivid.anime.shared_cast import SharedCast, SourcePeople, digest_names, select_views
from scenivid.batch.job_spec import BatchInputs, Job, JobLock
from scenivid.batch.records import FACES_FOLDER
from scenivid.cluster.pool import InlinePool, Task, WorkerContext, WorkerPool
from scenivid.effects.layers import face_models
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.analysis.store import reuse_analysis
from scenivid.engine.build import plan_on_host
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.people.casting import open_surveyor
from scenivid.engine.people.face_point import FacePoint, list_points, resolve_points, split_file
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.request import Request
from scenivid.engine.resume.encryption import read_key
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.resume.states import load_states, save_states
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.stage_list import host_parser
from scenivid.errors import (
    Cancelled,
    CheckpointError,
    ConfigError,
    InputError,
    OutputError,
    join_names,
    one_line,
)
from scenivid.machine import atomic
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.roster import RosterEntry, match_person
from scenivid.perception.people import PeopleModels
from scenivid.video.container import is_pipe
from scenivid.video.digests import content_digest, sample_digest, stat_digest
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import open_video
from scenivid.video.reading.settings import ReadSettings

VERSION = 1
"""Version of the record's format."""
_FILE = "cast.states"
_POLL_S = 0.5
"""Seconds between two attempts at what another process has locked."""
_MAX_LISTED = 5
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _Record:
    """What a batch keeps of its cast. A source's key is the digest of its content."""

    cast: SharedCast = field(default_factory=SharedCast)
    sources: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The `stat_digest` and the key by each source's name."""
    points: dict[str, str | None] = field(default_factory=dict)
    """As in `Lineup`, but with the key of the file in place of its name."""

    @classmethod
    def read(cls, path: Path) -> _Record:
        """A missing file gives an empty record, and an unusable one raises `OutputError`."""
        if not path.exists():
            return cls()
        try:
            values = load_states(path)
            if values.pop("version") > VERSION:
                raise OutputError(f"{path} was written by a newer scenivid: update scenivid")
            return cls(**values)
        except (CheckpointError, TypeError, KeyError, AttributeError) as exc:
            raise OutputError(
                f"{path} is damaged: pass --overwrite to cast and draw all files again"
            ) from exc

    def write(self, path: Path) -> None:
        with atomic.atomic_write(path) as part:
            save_states({"version": VERSION, **vars(self)}, part)


@dataclass(frozen=True)
class _Source:
    """One input of the batch."""

    name: str
    path: Path
    settings: StylizeSettings
    state: str
    """Its `stat_digest`."""
    key: str
    views_file: Path


def cast_jobs(jobs: Sequence[Job], lock: JobLock, pool: WorkerPool | None) -> list[Job]:
    """Return the jobs with their lineups. Only inputs that the record doesn't know cause a survey.

    Raises:
        CheckpointError: a point names a file, and the face models are missing.
        ConfigError: such a point has no face, or its file isn't among the inputs.
        OutputError: the record is damaged, or can't be written.
    """
    cast = dict(enumerate(jobs))
    batches = {job.inputs.records: job.inputs for job in jobs if job.inputs}
    for inputs in batches.values():
        own = {
            index: job for index, job in cast.items() if job.inputs and job.inputs.records == inputs.records
        }
        cast |= zip(own, _cast_batch(list(own.values()), inputs, lock, pool), strict=True)
    return list(cast.values())


def _cast_batch(
    jobs: Sequence[Job], inputs: BatchInputs, lock: JobLock, pool: WorkerPool | None
) -> list[Job]:
    settings = jobs[0].settings
    if not settings.effects.faces:
        _log.warning("--one-cast has no effect, because no faces are redrawn")
        return list(jobs)
    try:
        models = _load_models(settings)
    except CheckpointError:
        if any(map(_list_named_points, jobs)):
            raise
        return list(jobs)  # their reports say so, and they are made again once the models are there
    resolve = cache(partial(_resolve_point, inputs, {job.source: job.settings.reading for job in jobs}))
    characters = (tuple(map(resolve, job.settings.character or ())) for job in jobs)
    jobs = [_with_characters(job, values) for job, values in zip(jobs, characters, strict=True)]
    casting = _Casting(jobs, inputs, models, lock, pool)
    casting.update({point for job in jobs for point in _list_named_points(job)})
    return [casting.assign(job) for job in jobs]


class _Casting:
    """Brings the record of a batch up to date with its inputs and its points."""

    def __init__(
        self,
        jobs: Sequence[Job],
        inputs: BatchInputs,
        models: PeopleModels,
        lock: JobLock,
        pool: WorkerPool | None,
    ) -> None:
        self._inputs, self._models, self._lock = inputs, models, lock
        self._cache = ModelCache()
        self._pool = pool or InlinePool(self._cache)
        self._workers = pool.size if pool else 1
        self._file = inputs.records / _FILE
        own = {job.source: job.settings for job in jobs}
        settings = jobs[0].settings
        self._begins_again = settings.overwrite and not settings.resume and own.keys() >= {*inputs.sources}
        self._record = self._read()
        self._errors: dict[str, str] = {}
        """Why a source couldn't be surveyed, by its key."""
        self._people: dict[str, SourcePeople] = {}
        """By the key of each source that has been surveyed."""
        self._sources: dict[str, _Source] = {}
        for path in inputs.sources:
            with suppress(OSError):  # running the job reports the error
                if not is_pipe(path) and (source := self._identify(path, own.get(path, settings))).key:
                    self._sources[source.name] = source

    def update(self, points: Iterable[str]) -> None:
        """Let the new sources join the cast, and find the characters at the new points."""
        new_points = (point for point in sorted(points) if self._key(point) not in self._record.points)
        faces = {point: self._read_face(point) for point in new_points}  # a wrong one is reported at once
        sources = list(self._sources.values())
        self._survey([source for source in sources if source.key not in self._record.cast.marks])
        has_new_people = any(self._people.values())
        if has_new_people or faces:
            self._survey(sources)
        if has_new_people:
            self._warn_of_missing_sources()
        while self._people and not self._store(faces):
            time.sleep(_POLL_S)

    def assign(self, job: Job) -> Job:
        """Give a job its lineup. The points in its own source then need no file name."""
        if (source := self._sources.get(self._inputs.name(job.source))) is None:
            return job
        if source.key not in self._record.cast.marks:
            return replace(job, error=self._errors[source.key])
        points = {point: self._record.points.get(self._key(point)) for point in _list_named_points(job)}
        members = self._record.cast.members(source.key)
        digest = digest_names(members.characters) if members.characters else None
        lineup = Lineup(source.name, members, points, source.views_file, digest)
        values = map(split_file, job.settings.character or ())
        character = [value if name in (None, source.name) else f"{name}:{value}" for name, value in values]
        return _with_characters(replace(job, lineup=lineup), character)

    def _read(self) -> _Record:
        return _Record() if self._begins_again else _Record.read(self._file)

    def _identify(self, path: Path, settings: StylizeSettings) -> _Source:
        name, state = self._inputs.name(path), stat_digest(path)
        key, lut = content_digest(path), settings.lut and content_digest(settings.lut)
        known_state, known_key = self._record.sources.get(name, ("", ""))
        if known_state == state and known_key != key and known_key == sample_digest(path):
            key = known_key  # release 2.1 or an earlier one has surveyed it
        how = key, vars(settings.reading), lut, settings.style, settings.precision, sorted(self._models.files)
        views_file = self._inputs.records / FACES_FOLDER / f"{digest_names([ascii(how)])}.states"
        return _Source(name, path, settings, state, key, views_file)

    def _locate(self, point: str) -> tuple[_Source, str]:
        name, place = split_file(point)
        if (source := self._sources.get(str(name))) is None:
            raise ConfigError(f"--character {point}: {name} can't be read")
        return source, place

    def _key(self, point: str) -> str:
        source, place = self._locate(point)
        return f"{source.key}:{FacePoint.parse(place, source.settings.start)}"

    def _read_face(self, point: str) -> Appearance:
        source, place = self._locate(point)
        settings = source.settings
        at, extras = FacePoint.parse(place, settings.start), allow_face_models(settings)
        try:
            analysis = SourceAnalysis.open(source.path, settings)
            path = self._cache.face_path(analysis, at, extras)
        except (ConfigError, InputError) as exc:
            raise ConfigError(f"--character {source.name}:{exc}") from exc
        info = analysis.reader.info
        request = Request(settings, (info.height, info.width), model_cache=self._cache)
        return path.read_appearance(self._models, host_parser(request, plan_on_host(request)))

    def _survey(self, sources: Iterable[_Source]) -> None:
        """Survey each source that no other process has locked, and then wait for the results of those."""
        finished = self._people.keys() | self._errors.keys()
        pending = deque({source.key: source for source in sources if source.key not in finished}.values())
        numbers = {source.key: number for number, source in enumerate(pending, 1)}
        running: dict[Future[SourcePeople | None], _Source] = {}
        locked = set()
        while pending or running:
            while pending and len(running) < self._workers:
                source = pending.popleft()
                if source.key in locked:
                    time.sleep(_POLL_S)
                else:
                    progress = numbers[source.key], len(numbers), source.name
                    _log.info("Surveying the cast: file %d of %d, %s", *progress, extra={"event": "survey"})
                task = Task(_survey_source, (source, self._lock), str(source.path))
                running[self._pool.submit(task)] = source
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                if not self._collect(source := running.pop(future), future):
                    locked.add(source.key)
                    pending.append(source)

    def _collect(self, source: _Source, future: Future[SourcePeople | None]) -> bool:
        """Keep the result of a survey, or its error; return False if its source was locked."""
        try:
            if (people := future.result()) is None:
                return False
            self._people[source.key] = people
        except Cancelled:
            raise
        except Exception as error:  # no error may stop the other jobs
            self._errors[source.key] = one_line(error)
        return True

    def _warn_of_missing_sources(self) -> None:
        """Say so if the earlier sources that are left don't show all characters."""
        marks = self._record.cast.marks
        shown = {mark.name for key in self._people for mark in marks.get(key, ())}
        lost = {key for key in marks if any(mark.name not in shown for mark in marks[key])}
        if names := [name for name, (_, key) in self._record.sources.items() if key in lost]:
            _log.warning(
                "%s: gone, changed or unreadable, so people who appear only there can't be recognized,"
                " and get new characters in the files that join the cast now",
                join_names(names, _MAX_LISTED),
            )

    def _store(self, faces: dict[str, Appearance]) -> bool:
        """Extend the record; return False if another process has locked it."""
        with atomic.output_errors(self._file), self._lock(self._file) as check_lock:
            if check_lock is None:
                return False
            record = self._read()  # another process may have extended it meanwhile
            cast = record.cast
            if self._people.keys() - cast.marks.keys():
                cast = cast.join(self._people)
            sources = {one.name: (one.state, one.key) for one in self._sources.values()}
            points = {self._key(point): self._recognize(cast, point, face) for point, face in faces.items()}
            self._record = _Record(cast, record.sources | sources, points | record.points)
            self._record.write(self._file)
        return True

    def _recognize(self, cast: SharedCast, point: str, face: Appearance) -> str | None:
        """The character of a face: among the people of its own source, or else among all."""
        own, _ = self._locate(point)
        for keys in {own.key}, self._people.keys():
            views: dict[str, list[Appearance]] = {}
            for key in sorted(keys):
                for person in self._people.get(key, ()):
                    if name := cast.members(key).identify(person):
                        views.setdefault(name, []).extend(view.appearance for view in person)
            match = match_person([RosterEntry(tuple(one)) for one in views.values()], face)
            if match.person is not None:
                return list(views)[match.person]
        _log.warning("--character %s applies only to that file: the survey hasn't found this person", point)
        return None


def _survey_source(context: WorkerContext, source: _Source, lock: JobLock) -> SourcePeople | None:
    """Survey one source, or return None if another process is doing so."""
    settings = source.settings
    with lock(source.views_file.parent.with_name(source.views_file.name)) as check_lock:
        if check_lock is None:
            return None
        with open_video(source.path, how=settings.reading) as reader:
            request = Request(settings, (reader.info.height, reader.info.width), model_cache=context.cache)
        surveyor = open_surveyor(reader, request, plan_on_host(request), _load_models(settings))
        with reuse_analysis(source.path):
            return select_views(surveyor.list_people(source.views_file, read_key(source.path)))


def _load_models(settings: StylizeSettings) -> PeopleModels:
    notes: list[str] = []
    if (models := face_models(notes, allow_face_models(settings), daily=True)) is None:
        raise CheckpointError(notes[0])
    return models


def _list_named_points(job: Job) -> list[str]:
    return [point for point in list_points(None, job.settings.character) if split_file(point)[0]]


def _with_characters(job: Job, values: Iterable[str]) -> Job:
    return replace(job, settings=replace(job.settings, character=tuple(values)))


def _resolve_point(inputs: BatchInputs, readings: Mapping[Path, ReadSettings], value: str) -> str:
    """If a value of `--character` names a file, give it the batch's name for that, and seconds in it."""
    name, rest = split_file(value)
    if name is None:
        return value
    path = inputs.find(name)
    (in_seconds,) = resolve_points([rest], FrameClock(path, readings.get(path)))
    return f"{inputs.name(path)}:{in_seconds}"
