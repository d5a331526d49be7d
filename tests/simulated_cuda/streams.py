"""Streams and events as vector clocks, which tell whether one operation is known to precede another."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field


class DeviceError(AssertionError):
    """Something that would fail, block or race on a real device."""


@dataclass(eq=False)
class Stream:
    clock: dict[Stream, int] = field(default_factory=dict)
    """For each stream, how many of its operations are known to be complete before this one continues."""

    def wait_event(self, event: Event) -> None:
        self.merge(event.clock)

    def wait_stream(self, other: Stream) -> None:
        self.merge(other.clock)

    def merge(self, clock: dict[Stream, int]) -> None:
        for stream, tick in list(clock.items()):
            self.clock[stream] = max(tick, self.clock.get(stream, 0))

    def tick(self) -> tuple[Stream, int]:
        self.clock[self] = self.clock.get(self, 0) + 1
        return self, self.clock[self]

    def has_seen(self, operation: tuple[Stream, int]) -> bool:
        return self.clock.get(operation[0], 0) >= operation[1]


@dataclass(eq=False)
class Event:
    wait_on_host: Callable[[dict[Stream, int]], None]
    clock: dict[Stream, int] = field(default_factory=dict)

    def record(self, stream: Stream) -> None:
        self.clock = dict(stream.clock)

    def synchronize(self) -> None:
        self.wait_on_host(self.clock)
