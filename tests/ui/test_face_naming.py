"""Saying who a face is, in a browser. Stubs stand for the models."""

import pytest
from pages import bring, first, holding, needs_browser, paint, shot, sync_api, violations
from test_cast import OTHER_VIEWS, PORTRAITS
from test_cast import surveys as surveys
from test_editing import jobs
from test_object_editing import click_at, expect_still, open_objects, press
from test_objects import followed as followed
from test_shot_editing import clip as clip

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
NAMING = f"30%,51%@0:is={PORTRAITS[1]}"


def tap_first_face(page, clip):
    """Returns the list that says who it is."""
    bring(page, clip)
    page.locator(".shot-switch").wait_for()
    page.get_by_role("button", name="Edit faces").click()
    page.get_by_role("radio", name="Person 2").wait_for()
    page.get_by_role("button", name="Face 1").click()
    expect(page.get_by_role("radio", name="Person 1")).to_be_checked()
    return page.get_by_label("In this shot, this face is")


def test_a_face_and_a_turned_head_are_named_for_their_shot(page, clip, surveys):
    identity = tap_first_face(page, clip)
    with expect_still(page, '"30%,51%@0:is=other"'):
        identity.select_option(label="Somebody else")
    with expect_still(page, f'["30%,51%@0:is={PORTRAITS[1]}"]'):
        identity.select_option(label="Person 2")
    expect(page.get_by_role("radio", name="Person 2")).to_be_checked()
    page.get_by_role("group", name="Lips").get_by_label("Bare").check()
    assert violations(page) == []

    page.locator(".track input").fill("30")  # the stub finds no face of Person 2 there
    page.get_by_role("button", name="Mark Person 2 in this shot").click()
    with expect_still(page, "51%,50%@1.25:is="), holding(page, "faces"):
        press(page, "ArrowRight", "Enter")
        page.get_by_role("button", name="Done").click()  # before the server has accepted the name
    page.reload()
    paint(page)
    assert jobs(page)[0]["settings"]["character"] == [
        f"{PORTRAITS[1]}:lips=none",
        f"30%,51%@0:is={PORTRAITS[1]}",
        f"51%,50%@1.25:is={PORTRAITS[1]}",
    ]


def test_a_choice_stays_with_its_person_and_the_card_lists_all_edits(page, clip, surveys, followed):
    identity = tap_first_face(page, clip)
    pink = page.get_by_role("group", name="Hair").get_by_label("#e07aa0")
    pink.check()
    identity.select_option(label="Person 2")
    expect(page.get_by_role("radio", name="Person 2")).to_be_checked()
    expect(pink).to_be_enabled()
    expect(pink).not_to_be_checked()
    page.get_by_role("radio", name="Person 1 edited").check()
    expect(pink).to_be_checked()
    page.get_by_role("button", name="Done").click()
    open_objects(page)
    click_at(page, 0.5)
    page.get_by_label("#c0392b").check()
    paint(page)
    assert jobs(page)[0]["settings"]["character"] == [f"{OTHER_VIEWS[1]}:hair=#e07aa0", NAMING]

    rows = page.locator(".card li")
    expect(rows).to_have_text(
        [
            "Object 1 (0:00.75) · Colour",
            "Face 1 (0:00.75) · Hair",
            "Face 2 (0:00.00) · Same person as at 0:00.50",
        ]
    )
    expect(rows.get_by_role("img", name="#e07aa0")).to_be_visible()
    expect(rows.locator("canvas[data-ready]")).to_have_count(3)
    shot(page, "card-edits")
    assert violations(page) == []


@pytest.mark.parametrize("action", ["job", "reload"])
def test_a_naming_is_stored_before_it_is_checked_and_a_job_waits_for_that(page, clip, surveys, action):
    identity = tap_first_face(page, clip)
    with holding(page, "faces"):
        identity.select_option(label="Person 2")
        expect(identity).to_have_value(PORTRAITS[1])
        if action == "reload":
            page.reload()
        page.locator("#start").click()
        if action == "job":
            page.locator(".actions[data-state=pending]").wait_for()
            assert jobs(page) == []
    page.locator(".actions[data-state=done]").wait_for()
    assert jobs(page)[0]["settings"]["character"] == [NAMING]


def test_a_refused_naming_is_taken_back_with_its_error_and_starts_no_job(page, clip, surveys, wrong):
    identity, held = tap_first_face(page, clip), []
    page.route("**/api/faces", lambda route: held.append(route))
    identity.select_option(label="Person 2")
    page.locator("#start").click()
    first(page, held)
    for route in held:
        route.fulfill(status=422, json={"error": "there is no face at that point"})
    expect(page.get_by_role("alert")).to_contain_text("no face at that point")
    expect(page.get_by_role("button", name="Edit faces…")).to_be_visible()
    paint(page)
    assert [job["settings"]["character"] for job in jobs(page)] == [None]
    wrong[:] = [text for text in wrong if "status of 422" not in text]
