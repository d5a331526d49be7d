"""Offline mode, mirrors and error messages for downloads. It follows Hugging Face's environment variables."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from typing import Any

from scenivid.errors import CheckpointError

Urlopen = Callable[..., Any]
"""`urllib.request.urlopen`, or the `open` of a custom opener."""
_HUB = "https://huggingface.co/"
_TRUE_VALUES = {"1", "ON", "YES", "TRUE"}


def offline() -> bool:
    """Whether HF_HUB_OFFLINE forbids every download."""
    return os.environ.get("HF_HUB_OFFLINE", "").upper() in _TRUE_VALUES


def mirror_url(url: str) -> str:
    """Redirect a Hugging Face URL to the mirror in HF_ENDPOINT, if that is set."""
    endpoint = os.environ.get("HF_ENDPOINT", "").rstrip("/")
    return f"{endpoint}/{url.removeprefix(_HUB)}" if endpoint and url.startswith(_HUB) else url


def failure_reason(error: Exception) -> str:
    """Why a request failed, with the remedy if a proxy wants a password."""
    reason = str(error if hasattr(error, "code") else getattr(error, "reason", error))
    if re.match(r"(HTTP Error|Tunnel connection failed:) 407", reason):
        return "the proxy requires authentication, HTTP 407: set HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT"
    return reason


def download_error(message: str, reason: str) -> CheckpointError:
    """The error for a download that failed for `reason`. Its summary leaves the details to `weights list`."""
    return CheckpointError(message, summary=f"the download failed ({reason}); see `scenivid weights list`")
