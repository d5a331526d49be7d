"""Flicker, fidelity and distance metrics."""

import scenivid.machine.cores  # noqa: F401  before torch, so that its idle threads sleep instead of spinning
