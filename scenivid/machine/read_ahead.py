"""A thread with a bounded queue between a producer and its consumer."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Generator, Iterator
from contextvars import copy_context
from typing import Generic, TypeVar

T = TypeVar("T")


class ReadAhead(Generic[T]):
    """Runs `source` in a thread that stays at most `depth` items ahead of the consumer.

    The item being produced counts towards `depth`, since frames in flight take most of a run's memory.

    An error in `source` is raised to the consumer after the items that preceded it. `source` is closed in its
    own thread, so that its resources are released there. `close` wakes the waiting producer, so leaving early
    takes no longer than producing one item.
    """

    def __init__(self, source: Generator[T, None, None], depth: int, name: str = "read-ahead") -> None:
        """The thread's name is "scenivid-" followed by `name`. It inherits the context variables."""
        self._source = source
        self._depth = depth
        self._items: deque[T] = deque()
        self._changed = threading.Condition()
        self._closed = False
        self._done = False
        self._error: BaseException | None = None
        self._thread = threading.Thread(
            target=copy_context().run, args=[self._run], name=f"scenivid-{name}", daemon=True
        )
        self._thread.start()

    def __iter__(self) -> Iterator[T]:
        return self

    def __next__(self) -> T:
        with self._changed:
            self._changed.wait_for(lambda: self._items or self._done or self._closed)
            if self._items and not self._closed:
                item = self._items.popleft()
                self._changed.notify_all()
                return item
            error, self._error = (None if self._closed else self._error), None
        if error is not None:
            raise error
        raise StopIteration

    def stop(self) -> None:
        """Ask the thread to end, without waiting for it. The consumer receives no further items."""
        with self._changed:
            self._closed = True
            self._items.clear()
            self._changed.notify_all()

    def close(self) -> None:
        """Stop and join the thread; safe to call twice."""
        self.stop()
        self._thread.join()

    def _run(self) -> None:
        try:
            self._put(next(self._source))  # a generator that never starts doesn't clean up
            while self._wait_for_space():
                self._put(next(self._source))
        except StopIteration:
            pass
        except BaseException as exc:  # re-raised in the consumer's thread
            self._error = exc
        finally:
            try:
                self._source.close()
            finally:
                with self._changed:
                    self._done = True
                    self._changed.notify_all()

    def _wait_for_space(self) -> bool:
        """Wait until the queue has space for another item; return False once it is closed."""
        with self._changed:
            self._changed.wait_for(lambda: len(self._items) < self._depth or self._closed)
            return not self._closed

    def _put(self, item: T) -> None:
        with self._changed:
            if not self._closed:
                self._items.append(item)
                self._changed.notify_all()
