"""The reference render of `anime` on a person. Run this file to renew it after a change to the drawing."""

from pathlib import Path

import cv2
import numpy as np

from scenivid import StylizeSettings, frames

PATH = Path(__file__).with_suffix(".png")
SETTINGS = StylizeSettings(style="anime", faces="keep", sky="keep", device="cpu", precision="fp32")
"""Faces have their own reference, and need a download."""


def portrait():
    """A synthetic portrait before a blurred street, uint8 RGB. `test_people_runs` has its credit."""
    both = cv2.imread(str(Path(__file__).with_name("portraits.jpg")), cv2.IMREAD_COLOR_RGB)
    photo = cv2.resize(both[:, 320:640], (160, 160), interpolation=cv2.INTER_AREA)
    return cv2.copyMakeBorder(photo, 0, 0, 16, 16, cv2.BORDER_REPLICATE)


def render(images):
    """Draw consecutive frames, [T, H, W, 3]."""
    return np.stack([image for image, _ in frames(images, SETTINGS)])


if __name__ == "__main__":
    cv2.imwrite(str(PATH), render([portrait()])[0, ..., ::-1], [cv2.IMWRITE_PNG_COMPRESSION, 9])
