"""What isn't known about the training data of the models that a style runs. docs/licences.py tabulates it."""

from __future__ import annotations

from scenivid.styles.card import ModelCard
from scenivid.styles.style_file import StyleFile

_PHOTOGRAPHS = (
    "Clothing Co-Parsing's licence is that of its repository; the photographs' own rights are unknown.",
    "Open Images, CID22 and CLIC 2025 state a licence only for the whole set, not for each image.",
)
_PRETRAINED = (
    "The sky segmenter and the people parser derive from pretrained networks, whose data includes ImageNet "
    "or isn't stated. ImageNet's own terms allow only non-commercial research."
)
_CAVEATS = {
    "ink": (
        "The teacher of ink was distilled on COCO val2017, with no licence filter stated.",
        *_PHOTOGRAPHS,
    ),
    "the sky segmenter": (_PRETRAINED, *_PHOTOGRAPHS),
    "the people parser": (_PRETRAINED, *_PHOTOGRAPHS),
    "the overlay matte": _PHOTOGRAPHS,
    "the face models": (
        "The optional face detector YuNet was trained on WIDER FACE, which has its own terms.",
    ),
}


def list_effect_models(style: StyleFile, card: ModelCard) -> list[str]:
    """Name the models that a style runs besides its own, which `card` describes."""
    values = {**card.drawing_options, **style.values}
    sky, faces = (values.get(key, "keep") != "keep" for key in ("sky", "faces"))
    only = values.get("only", "all") != "all"
    layered = card.flats > 0 and values.get("layers") == "on"
    used = {
        "the sky segmenter": sky,
        "the people parser": faces or only or layered,
        "the overlay matte": values.get("captions") == "keep" or layered,
        "the face models": faces,
    }
    return [name for name in used if used[name]]


def list_caveats(style: StyleFile, card: ModelCard) -> tuple[str, ...]:
    """Return the caveats of all models that a style runs, each once."""
    models = "ink" if card.drawing_lut else style.base, *list_effect_models(style, card)
    return tuple(dict.fromkeys(caveat for model in models for caveat in _CAVEATS.get(model, ())))
