"""Offline mode, mirrors and error messages for downloads. It follows Hugging Face's environment variables."""

from __future__ import annotations

import os
import re

from scenivid.errors import CheckpointError

CONNECT_TIMEOUT_S = 12.0
"""A host counts as unreachable after this. glibc waits 5 s for each name server before it asks the next."""
_HUB = "https://huggingface.co/"
_TRUE_VALUES = {"1", "ON", "YES", "TRUE"}


def offline() -> bool:
    """Whether HF_HUB_OFFLINE forbids every download."""
    return os.environ.get("HF_HUB_OFFLINE", "").upper() in _TRUE_VALUES


def mirror_url(url: str) -> str:
    """Redirect a Hugging Face URL to the mirror in HF_ENDPOINT, if that is set."""
    endpoint = os.environ.get("HF_ENDPOINT", "").rstrip("/")
    return f"{endpoint}/{url.removeprefix(_HUB)}" if endpoint and url.startswith(_HUB) else url


def failure_reason(error: Exception | str) -> str:
    """Shorten an error of Requests, which both pooch and pip use, and add the remedy if it is known."""
    reason = str(error)
    if re.search(r"407 Client Error|Tunnel connection failed: 407", reason):
        return "the proxy requires authentication, HTTP 407: set HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT"
    if "CERTIFICATE_VERIFY_FAILED" in reason:
        return "the server's certificate is not trusted: set REQUESTS_CA_BUNDLE to your network's certificate"
    if re.search(r"ConnectionPool\(|didn't respond within", reason):  # newer versions of pip reword it
        return "no connection"
    return reason.partition(" for url: ")[0]


def download_error(message: str, reason: str) -> CheckpointError:
    """The error for a download that failed for `reason`. Its summary leaves the details to `weights list`."""
    return CheckpointError(message, summary=f"the download failed ({reason}); see `scenivid weights list`")
