"""Keeps a resumed batch on the edition of a style with which it began."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from dataclasses import replace

from scenivid.batch.job import Job
from scenivid.batch.records import RECORDS_FOLDER, read_record, record_path
from scenivid.engine.fingerprint import model_version_of
from scenivid.engine.segments.journal import interrupted_fingerprint
from scenivid.styles.paths import earlier_versions

_log = logging.getLogger(__name__)


def pin_model_versions(jobs: Sequence[Job]) -> list[Job]:
    """The jobs, with the editions of their styles that the records or journals of their outputs name."""
    editions = {
        job.settings.style: job.settings.style for job in jobs if earlier_versions(job.settings.style)
    }
    for job in jobs:
        style = job.settings.style
        if editions.get(style) != style:
            continue
        # A stopped job has its record taken back, so the first one of a batch leaves only its journal.
        before = interrupted_fingerprint(job.output) if job.settings.resume else None
        if before is None and not job.settings.overwrite:
            record = read_record(record_path(job.records or job.output.parent / RECORDS_FOLDER, job.output))
            before = record.done or record.begun
        if before is not None:
            editions[style] = model_version_of(style, before)
            if editions[style] != style:
                _log.warning(
                    "this batch started with an earlier model version of %s and continues with it (%s): "
                    "for the current version, pass --overwrite without --resume, or choose another folder",
                    style,
                    editions[style],
                )
    return [
        replace(
            job, settings=replace(job.settings, style=editions.get(job.settings.style, job.settings.style))
        )
        for job in jobs
    ]
