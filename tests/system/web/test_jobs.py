"""The list of jobs, and every action on jobs."""

from __future__ import annotations

import json
import re

from PIL import Image
from playwright.sync_api import expect

from mesh.model.delivery import DeliveryState, Destination
from mesh.model.status import JobState
from tests.support.web_pages import PHONE, FeedTap, check_accessibility, choose, expect_notice, go, log_in


def names(page):
    return page.locator("tbody .name strong")


def select(page, name, **options):
    page.get_by_role("checkbox", name=f"Select {name}", exact=True).click(**options)


def test_search_filters_and_order_are_kept_in_the_url(farm, pages):
    farm.submit("find-9", paused=True, priority=3)
    farm.submit("find-10", paused=True, priority=7)
    done = farm.submit("find-done")
    farm.submit("elsewhere", paused=True)
    farm.wait_for_job(done, lambda job: job.state is JobState.DONE)
    page = pages.visit("/jobs")

    page.get_by_role("searchbox").press_sequentially("FIND-")
    expect(names(page)).to_have_text(["find-done", "find-10", "find-9"])
    page.get_by_role("button", name="Paused 2").click()
    page.get_by_role("button", name="Job", exact=True).click()
    expect(names(page)).to_have_text(["find-9", "find-10"])
    check_accessibility(page)

    page.get_by_role("button", name="Priority").click()
    page.reload()
    expect(page).to_have_url(re.compile(r"#/jobs\?q=FIND-&state=paused&sort=-priority$"))
    expect(names(page)).to_have_text(["find-10", "find-9"])

    page.get_by_role("searchbox").fill("no such job")
    page.get_by_role("link", name="Clear the filters").click()
    expect(names(page).filter(has_text="elsewhere")).to_be_visible()


def test_a_selection_is_resumed_paused_edited_cancelled_and_deleted(farm, pages):
    jobs = [farm.submit(f"batch-{number}", paused=True, tags=("nobody",)) for number in range(4)]
    *chosen, other = jobs
    page = pages.visit("/jobs?q=batch-&sort=name", theme="dark")
    pages.allow("status of 404.*change")
    select(page, "batch-0")
    select(page, "batch-2", modifiers=["Shift"])

    def all_become(wanted):
        for job in chosen:
            farm.wait_for_job(job, wanted)

    choose(page, "Resume")
    expect_notice(page, "Resumed 3 jobs.")
    expect(page.locator("tbody .badge")).to_have_text(["Waiting", "Waiting", "Waiting", "Paused"])
    choose(page, "Pause")
    all_become(lambda job: job.state is JobState.PAUSED)

    # A mistake is explained in the dialog, which keeps the other fields.
    dialog = choose(page, "Edit…")
    dialog.get_by_label("Priority").fill("8")
    dialog.get_by_label("Only on machines").fill("nowhere")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog.get_by_role("alert")).to_contain_text("nowhere")
    check_accessibility(page)
    dialog.get_by_label("Only on machines").fill("render1, desk")
    dialog.get_by_label("Start after jobs").fill("batch-3")
    dialog.get_by_role("button", name="Save").click()
    all_become(lambda job: (job.priority, {*job.on}, job.tags) == (8, {"render1", "desk"}, ("nobody",)))
    all_become(lambda job: job.after[0].startswith("batch-3"))

    choose(page, "Exclude or include machines…").get_by_label("Exclude").fill("render1")
    page.keyboard.press("Enter")
    all_become(lambda job: job.excluded == ("render1",))
    expect(dialog).to_be_hidden()
    choose(page, "Exclude or include machines…").get_by_label("Include render1 again").check()
    page.keyboard.press("Enter")
    all_become(lambda job: job.excluded == ())

    choose(page, "Cancel…").get_by_role("button", name="Back").click()
    assert farm.client.job(chosen[0]).status.state is JobState.PAUSED
    choose(page, "Cancel…").get_by_role("button", name="Cancel the jobs").click()
    all_become(lambda job: job.state is JobState.CANCELLED)

    choose(page, "Delete…").get_by_role("button", name="Delete").click()
    expect(names(page)).to_have_text(["batch-3"])
    assert {job.job: job.priority for job in farm.client.jobs() if job.job in jobs} == {other: 1}


def test_a_finished_job_is_restored_rendered_again_and_resubmitted_on_a_phone(farm, pages, tmp_path):
    job = farm.submit("again", frames=3, node="render2", destination=Destination(str(tmp_path)))
    farm.wait_for_job(job, lambda status: status.delivery is DeliveryState.DELIVERED)
    first = min(tmp_path.glob("*.txt"))
    first.unlink()
    page = pages.open(farm.link(node="render2"), "/jobs?q=again", width=PHONE)
    select(page, "again")
    page.locator(".menu summary").click()
    check_accessibility(page)

    choose(page, "Restore deleted files")
    farm.wait_for_job(job, lambda _status: first.exists())

    before = len(farm.client.attempts(job, 2).attempts)
    choose(page, "Render frames again…").get_by_label("Frames").fill("2")
    page.keyboard.press("Enter")
    farm.wait_for_job(job, lambda _status: len(farm.client.attempts(job, 2).attempts) > before)

    choose(page, "Resubmit…").get_by_label("Frames").fill("7-8")
    page.keyboard.press("Enter")
    expect(page.locator("tbody .name .muted")).to_have_text(["Frames 1-3,7-8", "Frames 1-3"])


def test_older_versions_are_folded_and_changes_on_disk_leave_the_verdict_alone(farm, pages, tmp_path):
    def update(name, source):
        scene = tmp_path / f"{name}.sh"
        scene.write_text(f'cp "$3"/{source} "$2"')
        words = ("--engine", "command", "--template", "script", "--frames", "1-2", "-o", tmp_path / name)
        farm.mesh("submit", scene, *words, "--update", "--with", source)
        return farm.client.job(name).status.job

    for colour in ("teal", "olive"):
        Image.new("RGB", (64, 36), colour).save(tmp_path / f"{colour}.png")
    old = update("film-bg", "teal.png")
    comp = update("film-comp", "film-bg/*1.png")
    new = update("film-bg", "olive.png")
    page = pages.visit("/jobs?q=film-")
    expect(page.locator("tbody .badge")).to_have_text(["Delivered", "Outdated"])
    page.get_by_role("button", name=re.compile(r"Show \d+ earlier job")).click()
    expect(page.locator("tbody .badge")).to_have_text(["Delivered", "Outdated", "Replaced"])

    go(page, "/")
    problems = page.locator(".callout")
    expect(problems.locator(f"[href$='{comp}']")).to_have_count(1)
    expect(problems.locator(f"[href$='{old}']")).to_have_count(0)

    edited, deleted = sorted((tmp_path / "film-bg").iterdir())
    Image.new("RGB", (64, 36), "navy").save(edited)
    deleted.unlink()
    (tmp_path / "film-bg.sh").write_text("saved again")
    go(page, f"/jobs/{old}")
    page.get_by_text("Newest version").get_by_role("link").click()
    expect(page).to_have_url(re.compile(f"{new}$"))
    for text in ("Missing on disk: frame 2", "Edited on disk: frame 1", "Scene changed since: film-bg.sh"):
        expect(page.locator("main")).to_contain_text(text)
    expect(page.locator(".job-header .badge")).to_have_text("Delivered")


def test_the_row_of_a_shot_counts_the_frames_of_all_its_jobs(farm, pages, tmp_path):
    scene = tmp_path / "long-shot.sh"
    scene.write_text('cp "$3"/teal.png "$2"')
    Image.new("RGB", (64, 36), "teal").save(tmp_path / "teal.png")

    def update(frames):
        words = ("--engine", "command", "--template", "script", "--frames", frames, "-o", tmp_path / "out")
        farm.mesh("submit", scene, *words, "--update", "--with", "teal.png")

    update("1-2")
    update("1-3")
    page = pages.visit("/jobs?q=long-shot")
    expect(page.locator("tbody .badge")).to_have_text(["Delivered"])
    expect(page.locator("tbody")).to_contain_text("3 of 3 frames")

    scene.write_text('cp "$3"/teal.png "$2" # changed')
    update("1-3")
    scene.write_text('cp "$3"/teal.png "$2" # changed again')
    update("2")
    expect(page.locator("tbody .badge")).to_have_text(["Partly delivered"])
    expect(page.locator("tbody")).to_contain_text("1 of 3 frames")


def test_retry_and_missing_files_are_offered_when_a_job_needs_them(farm, pages):
    """The sleep engine never fails and reads no files, so the test changes what the page is told."""
    job = farm.submit("troubled", paused=True, node="render2")
    link = farm.link(node="render2")
    page = pages.new(link)
    FeedTap(
        page,
        lambda text: text.replace('"frames_failed":0', '"frames_failed":1').replace(
            '"missing":[]', '"missing":["x"]'
        ),
    )
    files = [{"path": f"/film/{name}", "frames": "1-2"} for name in ("wood.png", "logo.png", "sky.exr")]
    page.route("**/missing-files", lambda route: route.fulfill(json={"files": files}))
    log_in(page, link, "/jobs?q=troubled")
    select(page, "troubled")

    choose(page, "Retry")
    expect_notice(page, "Retrying troubled.")
    retried = "render2 retried the failed frames of troubled"
    farm.wait_for_job(job, lambda _status: any(retried in entry.what for entry in farm.client.log()))

    dialog = choose(page, "Missing files…")
    dialog.get_by_label("wood.png").select_option("upload")
    dialog.get_by_label("logo.png").select_option("without")
    with page.expect_request(lambda request: request.method == "POST") as sent:
        dialog.get_by_role("button", name="Apply").click()
    assert sent.value.url.endswith(f"/v1/jobs/{job}/missing-files")
    assert json.loads(sent.value.post_data) == {
        "upload": ["/film/wood.png"],
        "without": ["/film/logo.png"],
        "allow_outside": False,
    }


def test_actions_are_offered_only_to_those_who_have_the_right(farm, pages):
    farm.submit("rights-desk", paused=True)
    farm.wait_for_job(farm.submit("rights-render1", paused=True, node="render1"), lambda _job: True)

    viewer = pages.open(farm.link("viewer"), "/jobs?q=rights-")
    expect(names(viewer)).to_have_count(2)
    expect(viewer.get_by_role("checkbox")).to_have_count(0)
    go(viewer, "/machines")
    expect(names(viewer).first).to_have_text("desk")
    expect(viewer.get_by_role("checkbox")).to_have_count(0)
    expect(viewer.get_by_role("link", name="Invite")).to_have_count(0)

    # An artist on the admin's node, and the owner of an artist's node, manage only their own node's jobs and machine.
    for link, own, other in (
        (farm.link("artist"), "desk", "render1"),
        (farm.link(node="render1"), "render1", "desk"),
    ):
        page = pages.open(link)
        for path, prefix, action in (("/jobs?q=rights-", "rights-", "Resume"), ("/machines", "", "Drain")):
            go(page, path)
            select(page, prefix + other)
            expect(page.get_by_text("1 selected")).to_be_visible()
            expect(page.get_by_role("button", name=action)).to_have_count(0)
            select(page, prefix + own)
            expect(page.get_by_role("button", name=action)).to_be_visible()


def test_the_list_works_by_keyboard(farm, pages):
    job = farm.submit("keys", paused=True)
    page = pages.visit("/jobs?q=keys")
    page.get_by_role("checkbox", name="Select all jobs").press("Space")
    more = page.locator(".menu summary")
    expect(more).to_be_visible()

    for key in ("Shift+Tab", "Enter", "Tab", "Escape"):
        page.keyboard.press(key)
    expect(more).to_be_focused()
    expect(page.get_by_role("button", name="Edit…")).to_be_hidden()
    for key in ("Enter", "Tab", "Enter"):
        page.keyboard.press(key)
    expect(page.get_by_label("Priority")).to_be_focused()
    page.keyboard.press("ArrowUp")
    page.keyboard.press("Enter")

    farm.wait_for_job(job, lambda status: status.priority == 2)
    expect(more).to_be_focused()
