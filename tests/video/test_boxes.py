"""One walker reads the boxes of MP4 and HEIC files."""

from io import BytesIO

import pytest

from scenivid.video.headers.boxes import Box, child_boxes, find_box, find_moov


def box(name, body=b""):
    return (8 + len(body)).to_bytes(4) + name + body


def large_box(name, body=b""):
    return (1).to_bytes(4) + name + (16 + len(body)).to_bytes(8) + body


@pytest.mark.parametrize("first", [box, large_box])
def test_boxes_are_found_behind_either_kind_of_header(first):
    before, moov = first(b"mdat", b"pixels"), box(b"moov", first(b"trak", b"track"))
    assert find_moov(BytesIO(before + moov)) == (len(before), len(moov))
    assert find_box(before + moov, b"moov", b"trak") == b"track"
    assert find_box(before + moov, b"moov", b"udta") == b""


@pytest.mark.parametrize(
    ("tail", "expected"),
    [
        (bytes(12), []),
        (box(b"stsz", b"table")[:-1], [Box(b"stsz", b"tabl", False)]),
        (bytes(4) + b"mdatrest", [Box(b"mdat", b"rest", False)]),
        (large_box(b"mdat")[:12], [Box(b"mdat", b"", False)]),
    ],
)
def test_the_walk_ends_at_padding_or_at_a_box_that_does_not_fit(tail, expected):
    assert list(child_boxes(box(b"free") + tail)) == [Box(b"free", b"", True), *expected]
