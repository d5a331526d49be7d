"""The reasons for which CI may skip a test. Any other, such as a missing package or browser, fails it."""

import os
import re

_EXPECTED = [
    "CUDA device|has a GPU|no NVENC|no IPv6|root may",  # the machine
    "needs the face models|weights are not",  # a model that couldn't be downloaded
    "optional test data",
    "set SCENIVID_|older than this Python",  # tests that run only on request
    "could not import '(ray|diffusers|transformers)'",  # extras that have a job of their own
]


def is_expected(reason):
    """A job that provides one of these things names it in SCENIVID_NEVER_SKIP, a regular expression."""
    provided = os.environ.get("SCENIVID_NEVER_SKIP")
    return bool(re.search("|".join(_EXPECTED), reason)) and not (provided and re.search(provided, reason))
