"""Casts the people of a run: surveys its source, applies the user's choices, and lists the characters."""

from __future__ import annotations

from dataclasses import replace

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.shared_cast import survey_with
from scenivid.anime.survey import Survey
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.chosen_faces import ChosenFaces
from scenivid.engine.people.face_point import FacePoint
from scenivid.engine.people.surveyor import Surveyor, can_survey
from scenivid.engine.plan import Plan, parses_in_bf16
from scenivid.engine.request import Request
from scenivid.engine.stage_list import host_overlays, host_parser, host_scene
from scenivid.perception.people import PeopleModels
from scenivid.video.reading.reader import VideoReader

_BY_COLOURS = (
    "People are matched across shots by their colours, so one person may become several characters. To match"
    " them by their faces, run `scenivid weights fetch face-embedding`; --face-recognition off hides this"
    " note."
)
_BY_PARSER = (
    "The scene model is missing, so the people parser works alone, and may paint food, clothes or furniture"
    " as skin. To get it, run `scenivid weights fetch faces`."
)
_LOOKS = (
    "The person at {point} changes their {traits}, and each frame is drawn with the look that it shows. To"
    " draw one look throughout, choose it with --character."
)


def cast_people(
    request: Request, plan: Plan, models: PeopleModels, faces: ChosenFaces | None
) -> tuple[Survey, ChosenFaces | None, tuple[str, ...]]:
    """The survey, the chosen faces with their roles in it, and `Report.characters`."""
    parser = host_parser(request, plan)
    survey = request.shot.survey or Survey()
    lineup = request.lineup
    if request.reader is not None and (lineup or can_survey(request.reader)):
        surveyor = open_surveyor(request.reader, request, plan, models)
        if lineup:
            survey = survey_with(lineup.members, surveyor.list_people(lineup.views_file, request.key))
        else:
            survey = request.shot.survey or surveyor.finish(request.job_folder, request.key)
        if survey.roster and request.settings.face_recognition == "on" and not models.has_embedding:
            request.notes.append(_BY_COLOURS)
        if survey.roster and plan.layered and host_scene(request, plan, models) is None:
            request.notes.append(_BY_PARSER)
    if faces is not None:
        faces, survey = faces.assign_roles(survey, models, parser)
    has_paints = plan.layered and request.settings.auto_exposure == "on"
    characters = []
    for role, (time_s, place) in enumerate(survey.portraits):
        chosen = faces.choose_for_role(role) if faces else CharacterChoices()
        choices = survey.describe(role, has_paints) | chosen
        x, y = place.centre
        point = str(FacePoint.rounded(x, y, time_s))
        if lineup:
            point = f"{lineup.source}:{point}"
        if str(choices):
            characters.append(f"{point}:{choices}")
        if changing := [trait for trait in survey.looks.get(role, ()) if getattr(chosen, trait) is None]:
            request.notes.append(_LOOKS.format(point=point, traits=" and ".join(changing)))
    if lineup and request.reader is not None and not can_survey(request.reader):
        survey = replace(survey, portraits=())  # so that the hats of a photograph are still examined
    return survey, faces, tuple(characters)


def open_surveyor(source: VideoReader, request: Request, plan: Plan, models: PeopleModels) -> Surveyor:
    """A surveyor with the networks of a run."""
    parser, overlays = host_parser(request, plan), host_overlays(request, plan)
    analysis = SourceAnalysis(source, request.reading, request.settings.lut)
    scene_model = host_scene(request, plan, models)
    return Surveyor(analysis, models, parser, overlays, scene_model, parses_in_bf16(request.settings, plan))
