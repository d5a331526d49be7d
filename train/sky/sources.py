"""The packages that the sky segmenter's training data comes from."""

from __future__ import annotations

from open_data.sources import Source

_OPENCV = (
    *(f"data/{name}" for name in ("aero[13]", "aloeL", "apple", "building", "butterfly", "chicky*", "home")),
    *(f"data/{name}" for name in ("leuvenA", "squirrel*", "left0[13]", "licenseplate*", "stuff", "graf1")),
    *(f"data/{name}" for name in ("rubberwhale1", "basketball1", "right.jpg", "smarties", "sudoku")),
    "text/scenetext0[1-6]",
    "text/scenetext_segmented_word0[1-5]",
    "hfs/data/00[0-2]",
    "alphamat/input_images/plant",
)
_ACTIVITIES = ("categorization", "clickgame", "erase", "explore_*", "louis-braille")

PHOTOS = (
    Source("endless-sky-data", "usr/share/games/endless-sky/images", ("land/*.jpg", "scene/*.jpg")),
    Source(  # monuments, windmills, animals, underwater scenes, tools on studio backdrops
        "gcompris-qt-data",
        "usr/share/gcompris-qt/rcc",
        (*(f"{name}/*.webp" for name in _ACTIVITIES), "details/*_background.webp"),
    ),
    Source("scratch", "usr/share/scratch/Media/Backgrounds", ("*.jpg",), fallback="CC-BY-SA-3.0"),
    Source("tuxpaint-data", "usr/share/tuxpaint", ("starters/*.jpeg", "templates/*.jpg")),
    Source("tuxtype-data", "usr/share/tuxtype/images", ("kcas*.jpg", "[0-9]*.jpg"), fallback="GPL-2"),
    Source("lomiri-wallpapers-16.04", "usr/share/backgrounds", ("*.jpg",)),
    Source("lomiri-wallpapers-20.04", "usr/share/backgrounds", ("Kleiber*.jpg",)),
    Source("mate-backgrounds", "usr/share/backgrounds/mate", ("nature/*.jpg",)),
    Source("plasma-workspace-wallpapers", "usr/share/wallpapers", ("*/contents/images/2560x1600.jpg",)),
    Source("forensics-samples-files", "usr/share/forensics-samples/original-files", ("pic?/IMG*",)),
    Source("libjxl-testdata", "usr/share/libjxl-testdata/external/wesaturate", ("500px/*_srgb8.png",)),
    Source("opencv-doc", "usr/share/doc/opencv-doc/examples", _OPENCV),
)
"""Photographs, which `sky.labels` labels."""

CUTOUTS = (
    Source(
        "tuxpaint-stamps-default",
        "usr/share/tuxpaint/stamps",
        tuple(f"{group}/*.png" for group in ("animals", "people", "plants", "town", "vehicles", "military")),
        ("*cartoon*", "*_mirror*", "*/fish/*", "*/insects/*"),
        kind="outdoor",
    ),
    Source(
        "tuxpaint-stamps-default",
        "usr/share/tuxpaint/stamps",
        tuple(f"{group}/*.png" for group in ("household", "hobbies", "food", "clothes", "medical")),
        ("*cartoon*", "*_mirror*"),
        kind="indoor",
    ),
    Source(
        "scratch",
        "usr/share/scratch/Media/Costumes/People",
        ("*.gif",),
        ("boy*", "girl*", "breakdancer-*", "diver*"),
        kind="figures",
        fallback="CC-BY-SA-3.0",
    ),
    Source(
        "stellarium-data",
        "usr/share/stellarium/landscapes",
        ("guereins/guereins[1-8].png", "hurricane/hurricane[1-8].png", "garching/garching-gl?.png"),
        kind="skylines",
    ),
)
"""Foregrounds with an alpha channel; `kind` is the folder that they go to."""

PANORAMAS = Source("blender-data", "usr/share/blender/datafiles/studiolights/world", ("*.exr",))
"""HDR panoramas by Greg Zaal, CC0."""
NPM_PANORAMAS = "@pmndrs/assets@1.7.0"
"""More HDR panoramas from Poly Haven, CC0, as base64 in JavaScript modules."""
