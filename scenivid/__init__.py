"""Video stylization with temporal coherence.

    from pathlib import Path
    import scenivid

    report = scenivid.stylize(Path("in.mp4"), Path("out.mp4"), scenivid.StylizeSettings(strength=0.8))

    for pixels, pts in scenivid.frames("in.mp4"):  # numpy, [H, W, 3]
        ...

The names in `__all__` are the public API, and every other module and name is private. They load on first use,
so that importing the package is quick.
"""

from __future__ import annotations

import os

import lazy_loader

# OpenVINO, Ray and Hugging Face's libraries tell their makers that they are used, unless these are set.
for _variable, _no in (
    ("OPENVINO_TELEMETRY_OPTOUT", "1"),
    ("RAY_USAGE_STATS_ENABLED", "0"),
    ("HF_HUB_DISABLE_TELEMETRY", "1"),
):
    os.environ.setdefault(_variable, _no)

# With EAGER_IMPORT, lazy-loader would import every name at once, also those that need an extra.
_eager_import = os.environ.pop("EAGER_IMPORT", None)
_load, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
if _eager_import is not None:
    os.environ["EAGER_IMPORT"] = _eager_import


def __getattr__(name: str) -> object:
    try:
        return _load(name)
    except ModuleNotFoundError as error:
        from scenivid.machine.lazy import explain_import_error

        needs_eval = name in ("ImagesReport", "ImagesSettings", "evaluate_images")
        raise explain_import_error(error, "eval" if needs_eval else "torch") from error
