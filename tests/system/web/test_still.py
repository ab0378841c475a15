"""The view of a progressive still."""

from __future__ import annotations

from playwright.sync_api import expect

from mesh.api.terms import JobTerms
from mesh.engines import sleep
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish
from mesh.model.progressive import Progressive, StopReason
from tests.support.web_pages import check_accessibility, choose


def test_a_still_refines_on_the_page_until_it_is_finished_and_can_be_continued(farm, pages, tmp_path) -> None:
    (scene := tmp_path / "scene.txt").write_text("nothing")
    wish = Wish(scene, sleep.Options(4_000_000, samples=40_000))
    terms = JobTerms(progressive=Progressive(sync_interval=0.5))
    job = farm.submit_wish(JobWish(sleep.Sleep(), wish, "refining", terms))
    page = pages.open(farm.link(), f"/jobs/{job}")
    picture = page.get_by_role("img", name="The current picture of refining")
    expect(picture).to_have_js_property("naturalWidth", 64)
    expect(picture).not_to_have_attribute("src", picture.get_attribute("src"))
    expect(page.get_by_role("progressbar", name="Share of desk")).to_be_visible()
    expect(page.locator("main")).to_contain_text("of 40,000")
    check_accessibility(page)

    choose(page, "Finish")
    dialog = choose(page, "Continue…")
    expect(page.locator("main")).to_contain_text("on request")
    dialog.get_by_label("Time limit").fill("0.01")
    dialog.get_by_role("button", name="Continue").click()
    status = farm.wait_for_job(job, lambda status: status.progressive.stopped_by is StopReason.TIME)
    assert status.progressive.time_limit == 0.6
    expect(page.locator("main")).to_contain_text("at the time limit")
