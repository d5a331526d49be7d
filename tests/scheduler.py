"""A scheduler for pytest-xdist whose workers may collect different tests, which its own schedulers refuse."""

from collections import defaultdict
from pathlib import PurePosixPath

LONGEST = [
    "ui",
    "end_to_end",
    "project",
    "stages",
    "effects",
    "keyframes",
    "training",
    "web",
    "engine",
    "shots",
    "batch",
    "learn",
    "run",
    "style",
    "styles",
    "cli",
    "objects",
    "weights",
    "cluster",
    "evaluation",
    "jit",
]
"""These folders start first, so that no core is idle at the end."""


class FolderScheduler:
    """An `xdist.scheduler.Scheduling` that hands out whole folders, whose tests share servers and clips."""

    def __init__(self, session, workers):
        self._session = session
        self._workers = workers
        self._collections = {}
        """For each worker, the index of each of its tests."""
        self._waiting = []
        """Lists of tests that no worker has yet."""
        self._assigned = {}
        """For each running worker, its unfinished tests in order."""

    @property
    def nodes(self):
        return list(self._assigned)

    @property
    def collection_is_completed(self):
        return len(self._collections) >= self._workers

    @property
    def has_pending(self):
        return bool(self._waiting) or any(self._assigned.values())

    @property
    def tests_finished(self):
        return self.collection_is_completed and not self.has_pending

    def add_node(self, node):
        self._assigned[node] = []

    def add_node_collection(self, node, collection, group_names=None):
        known = set().union(*self._collections.values())
        self._collections[node] = {test: index for index, test in enumerate(collection)}
        self._session.testscollected = len(known.union(collection))
        folders = defaultdict(list)
        for test in collection:
            if test not in known:
                folders[_folder_of(test)].append(test)
        self._waiting = sorted([*self._waiting, *folders.values()], key=_rank)

    def schedule(self):
        for node in self._assigned.keys() & self._collections.keys():
            self._supply(node)

    def mark_test_complete(self, node, item_index, duration=0):
        del self._assigned[node][0]
        self._supply(node)

    def remove_node(self, node):
        """Return the test in which the worker has crashed, if any. Another worker runs those after it."""
        crashed, *remaining = self._assigned.pop(node) or [None]
        if remaining:
            self._waiting.insert(0, remaining)
        return crashed

    def _supply(self, node):
        """A worker starts a test only once it knows the next one, or that none follows."""
        indices = self._collections[node]
        while len(self._assigned[node]) < 2 and not node.shutting_down:
            if tests := next((tests for tests in self._waiting if indices.keys() >= set(tests)), None):
                self._waiting.remove(tests)
                self._assigned[node] += tests
                node.send_runtest_some([indices[test] for test in tests])
            else:
                node.shutdown()


def _folder_of(test):
    return PurePosixPath(test.partition("::")[0]).parent


def _rank(tests):
    name = _folder_of(tests[0]).name
    return [*LONGEST, name].index(name), -len(tests)
