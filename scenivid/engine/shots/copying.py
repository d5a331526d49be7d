"""Copies the unchanged shots of an earlier output into the segments of `--update`."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.resume.cursor import STATES_AT_KNOWN_CUT, Cursor
from scenivid.engine.shots.plan import PlannedShot
from scenivid.engine.shots.record import EarlierOutput


def copy_shots(span: PlannedShot, earlier: EarlierOutput, cursor: Cursor) -> int:
    """Append the packets of a span at the cursor, and return the number of its frames."""
    reader, end = cursor.supply.reader, span.end
    assert end and earlier.record and reader.seconds is not None
    info, count = reader.info, end.frames - cursor.frames
    seconds = reader.seconds[span.cut.frame :][:count]
    times = [info.start + round(time / info.time_base) * info.time_base for time in seconds.tolist()]
    segment = cursor.writer.copy(earlier.path, times, end.ticks)
    cursor.jump(end)
    cursor.outcomes.merge(None)  # so no note says that an effect did nothing
    cursor.outcomes.merge(dict.fromkeys(earlier.record.effects))
    for start in span.earlier:
        cursor.journal.add_shot(start)
    cursor.journal.add(segment, replace(cursor.boundary(), seeks=end.seeks), STATES_AT_KNOWN_CUT, cursor.key)
    return count
