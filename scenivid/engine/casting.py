"""Casts the people of a run: surveys its source, applies the user's choices, and lists the characters."""

from __future__ import annotations

from scenivid.anime.survey import Survey
from scenivid.engine.chosen_faces import ChosenFaces
from scenivid.engine.face_point import FacePoint
from scenivid.engine.plan import Plan
from scenivid.engine.request import Request
from scenivid.engine.stage_list import host_parser
from scenivid.engine.surveyor import Surveyor, can_survey
from scenivid.perception.people import PeopleModels

_BY_COLOURS = (
    "People are matched across shots by their colours, so one person may become several characters. To match"
    " them by their faces, run `scenivid weights fetch face-embedding`; --face-recognition off hides this"
    " note."
)


def cast_people(
    request: Request, plan: Plan, models: PeopleModels, faces: ChosenFaces | None
) -> tuple[Survey, ChosenFaces | None, tuple[str, ...]]:
    """The survey, the chosen faces with their roles in it, and `Report.characters`."""
    parser = host_parser(request, plan)
    survey = request.shot.survey or Survey()
    if request.reader is not None and can_survey(request.reader):
        survey = Surveyor(request.reader, request.settings, models, parser).finish(request.job_folder)
        if survey.roster and request.settings.face_recognition == "on" and not models.has_embedding:
            request.notes.append(_BY_COLOURS)
    if faces is not None:
        faces, survey = faces.assign_roles(survey, models, parser)
    has_paints = plan.layered and request.settings.auto_exposure == "on"
    characters = []
    for role, (time_s, place) in enumerate(survey.portraits):
        choices = survey.describe(role, has_paints)
        if faces is not None:
            choices |= faces.choose_for_role(role)
        if str(choices):
            x, y = place.centre
            characters.append(f"{FacePoint.rounded(x, y, time_s)}:{choices}")
    return survey, faces, tuple(characters)
