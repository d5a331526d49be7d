"""The web UI: a front end and an HTTP API on this machine."""

import scenivid.machine.cores  # noqa: F401  before torch, so that its idle threads sleep instead of spinning
