"""Positions are recognized in any notation and wording, and ordinary numbers are not."""

import random

import pytest

from scenivid.video.writing.privacy.positions import reads_as_position

POSITIONS = r"""
RTK (23.456789, 12.345678, 15), HOME (23.456700, 12.345600, 3.2m)
GPS(W: 23.456789, N: 12.345678, 30)
F/2.8, SS 320, ISO 100, GPS (8.5, 47.3, 19), D 24.1m
[latitude: 48.85] [longitude: 2.29]
2026/05/01 12:30:15,48.857700,2.295000,35
12:30:15 48,8577 2,2950 54 km/h
48.858, 2.294
Y 48.858 X 2.294
Pos: 48.86, 2.29
48.9N 2.3E
N48.857700
48° 51' 27" N
lat_e7 488577000
3.14159, 101.68685
48.8577 2.2950 km/h: 35
48,8577 2,2950,35m
$48.8577,2.2950
48.858N2.294E
33.87s 151.21e
48,86 N 2,29 O
N48.86 E2.29
48°N 2°E
48.86°, 2.29°
48°51'27.7"N 2°17'40.2"E
48º 51′ 27″, 2º 17′ 40″
48 deg 51' 27.70", 2 deg 17' 40.20"
48d51m27s 2d17m40s
48 degrees 51 minutes north, 2 degrees 17 minutes east
48:51:27N 2:17:40E
N 48 51 27 E 002 17 40
48 51.462, 2 17.670
4851N 00217E
48/1 51/1 2772/100, 2/1 17/1 4020/100
北緯35度39分 東経139度44分
４８．８５７７，２．２９５０
٤٨٫٨٥٧٧ ٢٫٢٩٥٠
$GNGLL,4851.46,N,00217.67,E,123519,A
A,010526,123015.000,4851.4620,N,00217.6700,E,0.0
+48.86+002.29/
+4851+00217/
488577123 22950456
31U 448251 5411932
448251mE 5411932mN
31UDQ4825111932
31U DQ 482 119
TQ 30080 80850
8FW4V75V+8Q
V75V+8Q Paris
JN18du
geo:48.9,2.3
https://maps.app.goo.gl/abcDEF
https://www.google.com/maps/place/Tower
https://example.org/?q=48%2E8577%2C2%2E2950
///prices.slippery.traps
<trkpt lat="48.9" lon="2.3"/>
48.<b>85</b>77 2.{\i1}29{\i0}50
{48.8577 2.2950}Hello
48.86 N\N2.29 E
48&#46;8577 2&#46;2950
48.86 n, 2.29 e
151.21 e 33.87 s
Está a 40,42 norte, 3,70 oeste.
34,60 sur 58,38 oeste
Nous sommes à 48,86 nord, 2,29 est.
48°51'N 2°17'E
'48.86N' '2.29E'
位置N48.86 E2.29です
1954N 07530W
S 3352 E 15112
N 4851 E 1217
4800N 1200E
4851n 00217e
IMG_48.86N-2.29E.jpg
ISO 100 lat: 48 deg 51
Fue quizás 1999 o 2000, en 48.86 N 2.29 E.
"""
ORDINARY = r"""
It costs 12.50, or 13.75 with tax.
Between 1,250 and 2,500, or 1,234,567.89 at most.
1.000, 2.000, 3.000 Leute
Pi is 3.14159, and e is 2.71828.
The factor is 1.0472. Yes, 1.0472!
Order 123456, 654321
The GPS (2019 model) broke. In 3D 5 minutes, in 2D 10 minutes.
He ran 9.5812 seconds, she 10.4923 seconds.
Laps: 1:23.456, 1:22.987
12.345s, 12.567s
00:01:02,345 --> 00:01:04,567
10:00:00:20 16:37:10;28
2026-05-01T12:30:15.123456Z 2026-05-01T12:31:16.654321Z
01.05.2026 - 03.06.2026
VID_20260501_123015 20260501 123015
Version 1.2.3456, then 10.0.19041.1234
192.168.100.123, 192.168.100.124
Call 555-0123 or +49 170 1234567.
S01E02, S2024E0101
Take the 101 N, then the 280 W.
From the 1990s, e.g. 1995.
It's 25° outside, 36.6° inside, and I turned 180°.
Bake at 180 degrees, 20 minutes.
23.976 fps, 29.970 fps, 1920x1080, 1920,1080
$1.2345 against €1.1234
1000000, 2500000
2345+67 = 2412
How long? 2.50 hours. Give me some latitude, 5 minutes.
F/2.8, SS 320.00, ISO 100, EV -0.3, H 12.50m
<font size="28" color="#112233">Hello</font> https://example.org/watch?v=a1B2c3
"""
DIALOGUE = {
    "Spanish": ["Fue quizás {} o {}.", "¿Tres días? {} o {}, no más.", "El Nº {} o {}.", "{} o {} años más."],
    "Portuguese": ["Três, {} e {}.", "Entre {} e {}, só isso.", "Nós, {} e {}.", "O n.º {} e {}."],
    "French": [
        "Après {}, est-ce {} ?",
        "{} est {}, n'est-ce pas ?",
        "Le n° {} est {}.",
        "{} et {}, s'il veut.",
    ],
    "Italian": ["Tra {} e {}, s'intende.", "Era {} o {}? Sì.", "Forse {} o {}, né più né meno."],
    "German": ["Ich weiß: {}, o {}!", "Schön {}, O {}!", "Gibt's {}? O, {}!", "Von {} bis {} im Süden."],
    "English": ["It's {}, e.g. {}.", "That's {}. O, {}!", "Go north {} or {} times.", "It's {}, W. {}."],
    "Polish": ["Był {}, w {} są inni.", "Może {}, o {} się nie martw.", "Ktoś {} w {}."],
    "Czech": ["Byl u nás {}, o {} později.", "{} o {} až sem.", "Napiš {} o {}."],
    "Turkish": ["Bugün {}, o {} dedi.", "Dün {}, o {}.", "{} o {} sıra."],
    "Vietnamese": ["Đến {}, e {} thôi.", "Gần {} e {} nữa.", "{} e {} số."],
    "Russian": ["С {} о {}.", "Это было в {} или {}."],
    "Japanese": ["{}年か{}年でした。", "北へ{}、東へ{}。"],
}
NUMBERS = [("1999", "2000"), ("1500", "25000"), ("2450", "3725"), ("10.30", "11.45"), ("12,50", "13,75")]
REMARKS = """
Os anos 1990 e 2000s.
S 1999 o 2000 víc.
S 2450 o 3725 víc.
Sur 1000, est 2000 ?
1000 sur 2000 est la moitié.
ENTRE 1990 E 2000, S. PAULO CRESCEU.
Dostał 20 lat: 10 za napad.
Le prélat: 5 fois.
Tiene una longitud: 2,50 metros.
Breite 2,50 Zentimeter.
Corrió 9,5812 segundos, y ella 10,4923 segundos.
"""


@pytest.mark.parametrize("text", POSITIONS.strip().splitlines())
def test_a_position_is_recognized(text):
    assert reads_as_position(text)


def test_ordinary_numbers_are_no_position_alone_or_together():
    lines = ORDINARY.strip().splitlines()
    assert [line for line in lines if reads_as_position(line)] == []
    assert not reads_as_position("\nAnd then:\n".join(lines))


@pytest.mark.parametrize("language", DIALOGUE)
def test_dialogue_is_no_position_and_hides_none(language):
    lines = [line.format(*numbers) for line in DIALOGUE[language] for numbers in NUMBERS]
    assert [line for line in (*lines, *map(str.upper, lines)) if reads_as_position(line)] == []
    for position in "48.86 N 2.29 E", "S33.87 E151.21", "4851N 00217E", "48.8577, 2.2950":
        assert all(reads_as_position(f"{line} {position} {line}") for line in lines)


@pytest.mark.parametrize("text", REMARKS.strip().splitlines())
def test_a_word_that_is_spelt_like_a_point_of_the_compass_or_a_label_is_no_position(text):
    assert not reads_as_position(text)


def test_the_numbers_of_a_receiver_may_be_far_apart():
    assert reads_as_position("48.857712" + " and so on" * 100 + " 2.295034")


def test_no_wording_hides_two_precise_numbers():
    rng = random.Random(0)
    words = [
        "",
        "RTK(",
        "P=",
        "Y:",
        "0,",
        "Ort ",
        "位置",
        "[",
        "<i>",
        "\n",
        "12:30:15 ",
        "ISO 100, H 3.5m | ",
    ]
    for _ in range(500):
        numbers = [f"{rng.uniform(-limit, limit):.{rng.randint(4, 9)}f}" for limit in (90, 180)]
        numbers = [number.replace(".", rng.choice(".,")) for number in numbers]
        text = rng.choice([" ", ", ", ";", "/", "\n"]).join(rng.choice(words) + number for number in numbers)
        assert reads_as_position(text), text
