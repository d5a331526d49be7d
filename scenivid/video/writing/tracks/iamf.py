"""Parses the audio elements of IAMF, which PyAV presents only as unrelated mono and stereo substreams.

The syntax is that of "Immersive Audio Model and Formats", https://aomediacodec.github.io/iamf/.
"""

from __future__ import annotations

from dataclasses import dataclass
from io import BytesIO
from math import isqrt

import numpy as np
from av.audio.layout import AudioLayout
from numpy.typing import NDArray

_AUDIO_ELEMENT_OBU = 1
_DEMIXING_PARAMETER = 1
_RECON_GAIN_PARAMETER = 2
_LAYOUTS = ("mono", "stereo", "5.1(side)", "5.1.2", "5.1.4", "7.1", "7.1.2", "7.1.4", "3.1.2", "stereo")
"""By the value of loudspeaker_layout. The last one is binaural."""
_CODING_ORDER = ("FL", "FR", "SL", "SR", "BL", "BR", "TFL", "TFR", "TBL", "TBR", "FC", "LFE")


@dataclass(frozen=True, eq=False)
class AudioElement:
    """One signal that is coded as consecutive substreams."""

    substreams: int
    base_substreams: int
    """Those of the first layer, which is a complete mix. Further layers separate it into more channels."""
    layout: AudioLayout
    matrix: NDArray[np.float32]
    """Maps the channels of the base substreams to those of `layout`, [coded channels, channels]."""


def parse_audio_elements(configuration: bytes) -> list[AudioElement]:
    """Parse the body of an `iacb` box, raising ValueError if it is damaged."""
    descriptors = _Reader(_Reader(configuration[1:]).sized())  # after the version
    elements = []
    while header := descriptors.read(1):
        payload = _Reader(descriptors.sized())
        kind, has_extension = header[0] >> 3, header[0] & 1
        if has_extension:
            payload.sized()
        if kind == _AUDIO_ELEMENT_OBU:
            elements.append(_parse_element(payload))
    return elements


class _Reader(BytesIO):
    def byte(self) -> int:
        if not (data := self.read(1)):
            raise ValueError("the IAMF descriptors end early")
        return data[0]

    def leb128(self) -> int:
        value = 0
        for shift in range(0, 56, 7):
            byte = self.byte()
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
        return value

    def sized(self) -> bytes:
        """Read a size, and then that many bytes."""
        return self.read(self.leb128())

    def counted(self) -> list[int]:
        """Read a count, and then that many numbers."""
        return [self.leb128() for _ in range(self.leb128())]


def _parse_element(reader: _Reader) -> AudioElement:
    reader.leb128()  # audio_element_id
    is_scene_based = reader.byte() >> 5
    reader.leb128()  # codec_config_id
    substreams = len(reader.counted())
    for _ in range(reader.leb128()):
        _skip_parameter(reader)
    return _parse_ambisonics(reader, substreams) if is_scene_based else _parse_layers(reader, substreams)


def _skip_parameter(reader: _Reader) -> None:
    kind = reader.leb128()
    if kind not in (_DEMIXING_PARAMETER, _RECON_GAIN_PARAMETER):
        reader.sized()
        return
    reader.leb128()  # parameter_id
    reader.leb128()  # parameter_rate
    if not reader.byte() >> 7:  # param_definition_mode
        reader.leb128()  # duration
        if not reader.leb128():  # constant_subblock_duration
            reader.counted()
    if kind == _DEMIXING_PARAMETER:
        reader.read(2)  # its defaults


def _parse_layers(reader: _Reader, substreams: int) -> AudioElement:
    _, flags, base, coupled = reader.read(4)
    if flags >> 4 >= len(_LAYOUTS):
        count = base + coupled
        return AudioElement(substreams, base, AudioLayout(f"{count} channels"), np.eye(count, dtype="f4"))
    layout = AudioLayout(_LAYOUTS[flags >> 4])
    speakers = [channel.name for channel in layout.channels]
    coded = [speakers.index(name) for name in _CODING_ORDER if name in speakers]
    return AudioElement(substreams, base, layout, np.eye(len(speakers), dtype="f4")[coded])


def _parse_ambisonics(reader: _Reader, substreams: int) -> AudioElement:
    is_projected = reader.leb128()
    channels, _ = reader.read(2)
    if is_projected:
        coded = substreams + reader.byte()
        matrix = np.frombuffer(reader.read(2 * coded * channels), ">i2").reshape(coded, channels) / 2**15
    else:  # each channel names its substream
        matrix = np.equal.outer(range(substreams), [reader.byte() for _ in range(channels)])
    layout = AudioLayout(f"ambisonic {isqrt(channels) - 1}")
    return AudioElement(substreams, substreams, layout, matrix.astype(np.float32))
