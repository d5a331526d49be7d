"""Have an OpenAI-compatible image edit endpoint redraw a video's key poses, and animate the result.

    pip install openai
    python examples/redraw_sheets.py in.mp4 out.mp4

The client reads OPENAI_API_KEY, and OPENAI_BASE_URL for another provider or a local server. The endpoint sees
the frames on the sheets. Its answers are kept in out-sheets/, so a repeated run doesn't request them again.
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


def redraw(client: openai.OpenAI, sheet: Path, model: str, prompt: str) -> Path:
    """Return the file of a redrawn sheet."""
    digest = hashlib.sha256(sheet.read_bytes() + repr((model, prompt)).encode()).hexdigest()
    result = sheet.with_name(f"redrawn-{digest[:12]}.png")
    if not result.exists():
        print(f"sending {sheet} to {client.base_url}")
        with Image.open(sheet) as image:
            size = "1024x1024" if image.width == image.height else f"{image.width}x{image.height}"
        answer = client.images.edit(image=sheet, model=model, prompt=prompt, size=size)
        if not (answer.data and answer.data[0].b64_json):
            sys.exit("error: the answer holds no image: choose a --model that returns b64_json")
        result.write_bytes(base64.b64decode(answer.data[0].b64_json))
    return result


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("source", type=Path)
parser.add_argument("output", type=Path)
parser.add_argument("--model", default="gpt-image-1")
parser.add_argument("--prompt", default=scenivid.SHEET_PROMPTS["anime"])
options = parser.parse_args()
if options.output.exists():
    sys.exit(f"error: {options.output} already exists: choose another name")
try:
    with openai.OpenAI() as client:
        folder = options.output.with_name(f"{options.output.stem}-sheets")
        folder.mkdir(exist_ok=True)
        sheets = scenivid.save_sheets(options.source, folder, scenivid.StylizeSettings(overwrite=True))
        redrawn = [redraw(client, sheet.file, options.model, options.prompt) for sheet in sheets]
    settings = scenivid.keyframe_settings(options.source, redrawn, scenivid.StylizeSettings())
    print(f"{scenivid.stylize(options.source, options.output, settings).frames} frames in {options.output}")
except (OSError, openai.OpenAIError, scenivid.ScenividError) as error:
    sys.exit(f"error: {error}")
