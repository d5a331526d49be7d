"""Have an OpenAI-compatible image edit endpoint redraw a video's key poses, and animate the result.

    pip install openai
    python examples/redraw_sheets.py in.mp4 out.mp4 --model MODEL

The client reads OPENAI_API_KEY, and OPENAI_BASE_URL for another provider or a local server. The endpoint sees
the frames on the sheets. Its answers are kept in out-sheets/, so a repeated run doesn't request them again.
Each sheet is one request, which may cost money, so the script asks first. It requests an opaque background,
and doesn't retry a failed request. The model must return its images as `b64_json`. --model has no default,
because providers retire their models.
"""

from __future__ import annotations

import argparse
import base64
import hashlib
import sys
from pathlib import Path

import openai
from PIL import Image

import scenivid


def name_answer(sheet: Path, model: str, prompt: str) -> Path:
    """Return the file that keeps the answer to a request."""
    digest = hashlib.sha256(sheet.read_bytes() + repr((model, prompt)).encode()).hexdigest()
    return sheet.with_name(f"redrawn-{digest[:12]}.png")


def confirm(question: str) -> bool:
    try:
        return input(f"{question} [y/N] ").strip().lower() in ("y", "yes")
    except (EOFError, KeyboardInterrupt):
        print()
        return False


def redraw(client: openai.OpenAI, sheet: Path, model: str, prompt: str) -> bytes:
    """Request a redrawn sheet."""
    print(f"sending {sheet} to {client.base_url}")
    with Image.open(sheet) as image:
        size = "1024x1024" if image.width == image.height else f"{image.width}x{image.height}"
    answer = client.images.edit(image=sheet, model=model, prompt=prompt, size=size, background="opaque")
    if not (answer.data and answer.data[0].b64_json):
        sys.exit("error: the answer holds no image: choose a --model that returns b64_json")
    return base64.b64decode(answer.data[0].b64_json)


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("source", type=Path)
parser.add_argument("output", type=Path)
parser.add_argument("--model", required=True, help="an image edit model that your provider offers")
parser.add_argument("--prompt", default=scenivid.SHEET_PROMPTS["anime"])
parser.add_argument("--suggest", type=int, metavar="N", help="the number of key poses")
parser.add_argument("--yes", action="store_true", help="send the requests without asking")
options = parser.parse_args()
if options.output.exists():
    sys.exit(f"error: {options.output} already exists: choose another name")
try:
    with openai.OpenAI(max_retries=0) as client:  # a retry could be charged too
        folder = options.output.with_name(f"{options.output.stem}-sheets")
        folder.mkdir(exist_ok=True)
        sheets = scenivid.save_sheets(
            options.source, folder, scenivid.StylizeSettings(overwrite=True), options.suggest
        )
        answers = {name_answer(sheet.file, options.model, options.prompt): sheet.file for sheet in sheets}
        missing = [answer for answer in answers if not answer.exists()]
        requests = f"{len(missing)} paid request{'s' * (len(missing) > 1)}"
        if missing and not (options.yes or confirm(f"Send {requests} to {client.base_url}?")):
            sys.exit(f"error: nothing was sent: answer y, or pass --yes, to send the sheets in {folder}")
        for answer in missing:
            answer.write_bytes(redraw(client, answers[answer], options.model, options.prompt))
    settings = scenivid.keyframe_settings(options.source, list(answers), scenivid.StylizeSettings())
    print(f"{scenivid.stylize(options.source, options.output, settings).frames} frames in {options.output}")
except (OSError, openai.OpenAIError, scenivid.ScenividError) as error:
    sys.exit(f"error: {error}")
