"""Painted stand-ins for people, and models that know where they are."""

from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from types import MappingProxyType

import cv2
import numpy as np

from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import compose, ellipse, invert, map_points, rotation
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception import people_parser as parts
from scenivid.perception import people_tracker
from scenivid.perception.faces import (
    accessories,
    eye_votes,
    facial_hair,
    glasses,
    grin,
    head,
    landmarks,
    placement,
    tracking,
)
from scenivid.perception.faces import face as mesh
from scenivid.perception.faces.detection import FaceDetection
from scenivid.pixels import Clip

MEAN = np.loadtxt(Path(__file__).with_name("mean_face.txt")).reshape(468, 3) / 100
BEARD = [*mesh.JAW[3:18], 436, 327, 98, 216]
WALL, HAIR, BEARD_COLOUR, LENS = (0.3, 0.55, 0.6), (0.1, 0.12, 0.25), (0.2, 0.2, 0.08), (0.8, 0.72, 0.4)
LIP_COLOUR = (0.9, 0.65, 0.7)
WHITE = (0.9, 0.89, 0.88)
STUBBLE = (0.72, 0.8, 0.9)


@dataclass(frozen=True)
class Actor:
    x: float = 100
    y: float = 85
    unit: float = 36
    skin: tuple = (0.85, 0.65, 0.55)
    opened: tuple = (1, 1)
    gaze: float = 0
    yaw: float = 0
    wears: str = ""
    shirt: tuple = (0.7, 0.1, 0.6)
    stripes: tuple | None = None
    jaw: float = 0
    pitch: float = 0
    smile: float = 0
    pout: float = 0
    surprise: float = 0
    presence: float = 20
    """The mesh model's logit."""
    teeth: float = 0
    iris: tuple | None = None

    @property
    def face(self):
        cos, sin = np.cos(self.yaw), np.sin(self.yaw)
        points, lips = MEAN.copy(), mesh.LIP_TOP + mesh.LIP_BOTTOM + mesh.MOUTH_TOP + mesh.MOUTH_BOTTOM
        points[lips, 1] -= 0.4 * self.smile * MEAN[lips, 0] ** 2
        points[lips, 0] *= 1 + 0.15 * self.smile - 0.3 * self.pout
        points[mesh.BROWS, 1] -= 0.09 * self.surprise
        points[:, 1:] = points[:, 1:] @ rotation(self.pitch).T
        points = points @ np.array([[cos, 0, sin], [0, 1, 0], [-sin, 0, cos]]) * self.unit
        points[MEAN[:, 1] > (MEAN[13, 1] + MEAN[14, 1]) / 2 + 0.02, 1] += self.jaw * self.unit
        points[mesh.MOUTH_BOTTOM[1:-1], 1] = points[mesh.MOUTH_TOP[1:-1], 1] + self.jaw * self.unit
        points += np.array([self.x, self.y, 0])
        eyes = []
        for ring, opened in zip(mesh.EYE_RINGS, self.opened, strict=True):
            lids = points[ring, :2]
            iris = lids.mean(0) + np.array([self.gaze * self.unit, 0])
            lids[9:, 1] += (lids[1:8, 1] - lids[9:, 1]) * (1 - opened)
            eyes.append(np.vstack([lids, iris]))
        return mesh.Face(points, np.array(eyes))

    def paint(self, image):
        face, skin = self.face, np.array(self.skin)
        points = face.points[:, :2]

        def fill(outline, colour):
            cv2.fillPoly(image, [np.int32(outline * 16)], np.multiply(colour, 255).tolist(), cv2.LINE_AA, 4)

        def line(path, colour, width):
            colour = np.multiply(colour, 255).tolist()
            cv2.polylines(image, [np.int32(path * 16)], False, colour, width, cv2.LINE_AA, 4)

        def oval(x, y, width, height):
            return ellipse((x, y), width, height) * self.unit + np.array([self.x, self.y])

        fill(oval(0, 4.2, 2, 2), self.shirt)
        for y in (3.0, 3.6) if self.stripes else ():
            fill(oval(0, y, 1.4, 0.15), self.stripes)
        fill(oval(-0.6 * self.yaw, -0.4, 1.4, 1.4), HAIR)
        fill(oval(-0.6 * self.yaw, 1.7, 0.6, 0.9), self.shirt if self.wears == "turtleneck" else skin * 0.9)
        fill(cv2.convexHull(np.float32(points))[:, 0], HAIR if self.wears == "back" else skin)
        if self.wears == "back":
            return
        if self.wears == "moustache":  # with stubble
            fill(oval(0, 1.35, 0.55, 0.42), skin * STUBBLE)
            fill(oval(0, 0.88, 0.5, 0.12), BEARD_COLOUR)
        if self.wears == "beard":
            fill(points[BEARD], BEARD_COLOUR)
        for x in (-0.52, 0.52) if "glasses" in self.wears else ():
            fill(oval(x, 0.08, 0.42, 0.36), LENS)
        fill(points[mesh.LIP_TOP + mesh.LIP_BOTTOM[::-1]], skin * LIP_COLOUR)
        fill(points[mesh.MOUTH_TOP + mesh.MOUTH_BOTTOM[::-1]], skin * 0.15)
        if self.teeth:
            top, bottom = points[mesh.MOUTH_TOP], points[mesh.MOUTH_BOTTOM]
            fill(np.vstack([top, (top + self.teeth * (bottom - top))[::-1]]), WHITE)
        for path in (mesh.MOUTH_TOP, [60, 2, 290], *mesh.BROW_TOPS):
            line(points[path], skin * 0.3, 1)
        for eye in face.eyes:
            fill(np.vstack([eye[:9], eye[15:8:-1]]), WHITE if self.iris else skin * 0.15)
            if self.iris:
                fill(ellipse(eye[16], 0.1 * self.unit, 0.08 * self.unit), self.iris)
        for x in (-0.52, 0.52):
            if self.wears == "sunglasses":
                fill(oval(x, 0.05, 0.45, 0.36), (0.03, 0.03, 0.03))
        if self.wears in ("mask", "hand"):
            fill(
                oval(0, 1.15, 0.9, 0.7 if self.wears == "mask" else 0.3),
                skin * 0.9 if self.wears == "hand" else (0.6, 0.8, 0.9),
            )


class Studio:
    """Films actors, and takes the place of the models."""

    files = MappingProxyType({})
    has_embedding = False
    has_hands = False
    mesh_side = 256
    rims = (0, 0, 0, 0.4)
    """As from `classify_rims`."""

    def __init__(self, monkeypatch, size=(200, 200), noise=0.0):
        self.size, self.noise, self.actors = size, noise, ()
        self.sees_eyes = True
        self.detects_eyes = True
        self.random = np.random.default_rng(0)
        self.parsed, self.light, self.analyser = 0, 1.0, MotionAnalyser(*size)
        monkeypatch.setattr(people_tracker, "search_frame", self.detect)
        monkeypatch.setattr("scenivid.engine.people.surveyor.search_frame", self.detect)
        monkeypatch.setattr("scenivid.stages.overlays.faces.search_squares", self.detect)
        monkeypatch.setattr(accessories, "classify_accessories", self.classify)
        monkeypatch.setattr(facial_hair, "classify_cut", self.classify_cut)
        monkeypatch.setattr(glasses, "classify_rims", lambda _: np.float32(self.rims))
        monkeypatch.setattr(grin, "rate_grin", lambda _: 0.0)
        monkeypatch.setattr(tracking, "search_nearby", self.detect)
        monkeypatch.setattr(eye_votes, "detect_eyes", self.detect_eyes)
        monkeypatch.setattr(people_tracker, "parse_head", self.parse_head)
        monkeypatch.setattr(head, "brighten", lambda crop: crop)  # `parser` knows exact colours
        monkeypatch.setattr(landmarks, "locate", self.locate)
        monkeypatch.setattr(placement, "locate", self.locate)
        monkeypatch.setattr(placement, "with_eyes", self.with_eyes)

    def scene(self, *actors, cut=False, grain=0, retouch=None):
        self.actors = actors
        image = np.full((*self.size, 3), np.multiply(WALL, 255), np.uint8)
        for actor in actors:
            actor.paint(image)
        if retouch is not None:
            image = retouch(image)
        image = np.uint8(
            (image * self.light + self.random.normal(0, grain, image.shape)).round().clip(0, 255)
        )
        source = Canvas.of(Clip(np.ascontiguousarray(image.transpose(2, 0, 1)[None]), (Fraction(0),)))
        return Scene(
            source, source.copy(), cut, motion=self.analyser.step(Planes(source.luma, source.chroma), cut)
        )

    def detect(self, models, source, _):
        return [
            FaceDetection(one.face.centre, one.unit, 0.0, 0.9) for one in self.actors if one.wears != "back"
        ]

    def detect_eyes(self, models, source, face):
        if self.detects_eyes and (actor := self.nearest(face.points[168, :2])):
            yield actor.face.eyes[:, 16], 0.9

    def parse_head(self, parser, source, face, grid):
        """Add faint eyes for actors with a mesh: `parser` can't tell shut or small ones by their colour."""
        planes = head.parse_head(parser, source, face, grid).copy()
        to_planes = invert(compose(face.matrix, head.parser_view(planes.shape[1]).matrix))
        for actor in self.actors:
            for eye in actor.face.eyes[:, 16] if self.sees_eyes and actor.presence > 0 else ():
                centre = np.int32(np.rint(map_points(to_planes, eye))).tolist()
                spot = cv2.circle(np.zeros_like(planes[0]), centre, 1, 0.3, -1)
                planes[parts.EYE] = np.maximum(planes[parts.EYE], spot)
        return planes

    def locate(self, models, source, view, precise=False):
        actor = self.nearest(view.to_frame(np.array([0.5, 0.4])))
        if actor is None:
            return MEAN, -20.0
        return actor.face.points + self.random.normal(0, self.noise, (468, 3)) + self.random.normal(
            0, self.noise, 3
        ), actor.presence

    def with_eyes(self, models, source, points):
        if (actor := self.nearest(points[168, :2])) is None:
            return landmarks.with_mesh_eyes(points)
        eyes = actor.face.eyes
        return mesh.Face(points, eyes + self.random.normal(0, self.noise, eyes.shape))

    def classify(self, head, cover):
        wears = (self.nearest(head.face.points[168, :2]) or Actor()).wears
        return np.float32([wears in ("beard", "moustache"), "glasses" in wears, wears == "sunglasses"])

    def classify_cut(self, head):
        wears = (self.nearest(head.face.points[168, :2]) or Actor()).wears
        return "full" if wears == "beard" else "moustache"

    def nearest(self, place):
        near = [
            (np.hypot(one.x - place[0], one.y - place[1]) / one.unit, index)
            for index, one in enumerate(self.actors)
            if one.wears != "back"
        ]
        return self.actors[min(near)[1]] if near and min(near)[0] < 1.2 else None

    def parser(self, rgb):
        """Classify by colour, with the colours that the actors were painted in."""
        known = [
            (WALL, parts.BACKGROUND),
            (HAIR, parts.HAIR),
            ((0.6, 0.8, 0.9), parts.CLOTHES),
            (BEARD_COLOUR, parts.FACIAL_HAIR),
        ]
        known += [(LENS, parts.GLASSES), ((0.03, 0.03, 0.03), parts.GLASSES), ((0, 0, 0), parts.BACKGROUND)]
        for actor in self.actors:
            known += [(colour, parts.CLOTHES) for colour in (actor.shirt, actor.stripes or actor.shirt)]
            known += [
                (np.multiply(actor.skin, share), parts.FACE) for share in (1, 0.6, 0.3, 0.15, LIP_COLOUR)
            ]
            known += [(np.multiply(actor.skin, 0.9), parts.SKIN), (WHITE, parts.FACE)]
            known += [(actor.iris, parts.FACE)] if actor.iris else []
            known += [(np.multiply(actor.skin, STUBBLE), parts.FACE)] * (actor.wears == "moustache")
        colours, classes = zip(*known, strict=True)
        small = cv2.medianBlur(np.ascontiguousarray(rgb), 3)[1::2, 1::2, None] / self.light
        found = np.array(classes)[abs(small - np.array(colours)).sum(3).argmin(2)]
        # Where two of a face's colours mix, the nearest one is arbitrary.
        facial = np.isin(found, (parts.FACE, parts.GLASSES, parts.FACIAL_HAIR))
        found[cv2.morphologyEx(np.uint8(facial), cv2.MORPH_CLOSE, np.ones((3, 3))) > facial] = parts.FACE
        self.parsed += 1
        planes = np.float32([found == part for part in range(parts.MOUTH + 1)])
        upper = np.indices(found.shape)[0] < 0.53 * len(found)
        for actor in self.actors:
            eye, lips = (
                abs(small[:, :, 0] - np.multiply(actor.skin, one)).max(2) for one in (0.15, LIP_COLOUR)
            )
            if self.sees_eyes:
                planes[parts.EYE][upper & (found == parts.FACE) & (eye < 0.12 * max(actor.skin))] = 1
            planes[parts.MOUTH][~upper & (lips < 0.04)] = 1
        return np.array([cv2.blur(plane, (3, 3)) for plane in planes])
