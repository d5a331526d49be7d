"""Tasks and messages of workers: plain values that can be sent to another machine."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from scenivid import errors
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, ScenividError, one_line


@dataclass(frozen=True)
class Task:
    """A call of `work(context, *arguments)`; a worker imports the function by its name."""

    work: Callable[..., Any]
    arguments: tuple[Any, ...]
    name: str
    """Name for messages."""


@dataclass(frozen=True)
class WorkerContext:
    """The worker that does a task, as the task sees it."""

    loaded: ModelCache
    """The worker's cache of styles."""
    tell: Callable[[Any], None]
    """Sends a message to the submitter of the task; messages arrive in order."""
    again: bool = False
    """Whether a worker has died while it ran this task."""


@dataclass(frozen=True)
class RemoteError:
    """An error on its way between processes."""

    kind: str
    text: str
    status: int = 0

    @classmethod
    def of(cls, error: BaseException) -> RemoteError:
        """An error as a plain value: its class, if it is one of ours, and its message."""
        kind = type(error).__name__ if isinstance(error, ScenividError) else ""
        return cls(kind, one_line(error), error.status if isinstance(error, Cancelled) else 0)

    def error(self) -> ScenividError:
        """The error again."""
        if self.kind == "Cancelled":
            return Cancelled(self.text, self.status)
        found = getattr(errors, self.kind, ScenividError)
        assert issubclass(found, ScenividError)
        return found(self.text)


@dataclass(frozen=True)
class Message:
    """A worker's message: sent by its task, or how that ended."""

    told: Any = None
    done: bool = False
    result: Any = None
    trouble: RemoteError | None = None


def run_task(task: Task, context: WorkerContext) -> Message:
    """Do a task; whatever goes wrong is in the last message."""
    try:
        return Message(done=True, result=task.work(context, *task.arguments))
    except Exception as error:
        return Message(done=True, trouble=RemoteError.of(error))
