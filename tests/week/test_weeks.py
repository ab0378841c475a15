"""Generated weeks of a studio, and short weeks that once went wrong, in one process. `make soak-week` generates many more."""

from __future__ import annotations

import sys

import pytest

from tests.week.farm import virtual_farm
from tests.week.machine import generate, replay

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

WEEKS = {
    "old_version": """
        submit(route="command", mode="wait", existing="overwrite", paused=True)
        submit(existing="overwrite", edited=True)
        resume(job=0)""",
    "restored_data_folder": """
        restore_data_folder(newer=(2, 3), has_begun=True, is_running=True, kill=True, boots=2)
        restart()
        rerender(job=0)
        resubmit(job=0)
        replace_held_frames(job=1)""",
    "restored_job_has_lost_only_a_written_frame": """
        restore_data_folder(newer=(2,), has_begun=True)
        replace_held_frames(job=0)""",
    "copied_shot": """
        submit(route="watched folder")
        copy_shot()""",
    "resubmitted_movie": """
        submit(movie=True, paused=True)
        resubmit(job=0)""",
    "detached_job_of_another_user": """
        submit(mode="detach", existing="overwrite")
        resubmit(job=0, by_admin=True)""",
    "replaced_frames_of_a_movie": """
        submit(movie=True)
        submit(existing="overwrite", edited=True)
        resubmit(job=0)""",
    "replaced_plate": """
        submit()
        submit_comp(job=0)
        submit(existing="overwrite", edited=True, paused=True)
        cancel(job=2)
        submit(mode="detach", folder="final", edited=True)
        collect_by_script(job=3)
        collect_by_script(job=3, folder="final")""",
    "plate_of_another_machine": """
        submit()
        submit_comp(job=0)
        submit_on_other_machine(existing="overwrite")""",
    "older_version_collected": """
        submit(route="page")
        resubmit(job=0, by_admin=True)
        collect(job=0)""",
    "plate_of_an_older_version": """
        submit()
        resubmit(job=0)
        submit_comp(job=1)
        collect_by_script(job=0)
        encode(job=2)""",
    "cancelled_on_another_machine": """
        submit()
        submit_on_other_machine(existing="overwrite", paused=True)
        rerender(job=0)
        cancel(job=1)""",
    "retried_frame": """
        set_failing_frames(frames=(2,))
        submit(route="command", mode="wait")
        retry(job=0)""",
    "one_failure": """
        set_failing_frames(frames=(2,))
        submit_for_the_night()""",
    "scouted_overnight": """
        submit_with_controls(route="command", mode="wait", frames=(1, 2, 3), movie=True, scout=2, max_nodes=1, is_early=True)
        pause(job=0)
        resume(job=0)
        reach_start_time(job=0)
        rerender(job=0)
        resubmit(job=0)
        resume(job=2)""",
    "scout_that_times_out": """
        set_failing_frames(frames=(2,))
        submit_with_controls(scout=1, frame_timeout=3)
        submit_comp(job=0, waits_for_files=True)
        retry(job=0)
        edit_controls(job=0)""",
    "scout_that_loses_its_files_before_it_starts": """
        submit_with_controls(scout=1, is_early=True)
        submit_on_other_machine(frames=(1, 2, 3), existing="overwrite")
        reach_start_time(job=0)""",
    "names_given_back_after_the_command": """
        submit(route="command", mode="wait", paused=True)
        submit(existing="overwrite", paused=True, edited=True)
        resume(job=0)
        cancel(job=1)""",
    "more_scouts_at_a_later_time": """
        submit_on_other_machine(frames=(1, 2, 3), scout=1)
        edit_controls(job=0, scout=2, is_early=True)
        submit(route="job file", folder="final")""",
    "movie_after_a_deleted_resubmission": """
        submit()
        resubmit(job=0)
        delete(job=1)
        encode(job=0)""",
    "claim_in_a_copied_shot": """
        submit_on_other_machine(paused=True)
        submit(frames=(3,))
        copy_shot(with_frames=True)
        submit(shot="020")""",
    "taker_deleted_before_it_wrote": """
        submit(route="command", mode="wait", movie=True, paused=True)
        submit(existing="overwrite", paused=True, edited=True)
        resume(job=0)
        delete(job=2)""",
    "scout_of_an_admin_without_files": """
        submit_with_controls(frames=(2, 3), scout=1, is_early=True)
        submit(frames=(2, 3), existing="overwrite")
        resubmit(job=0, by_admin=True)
        reach_start_time(job=2)""",
    "name_given_back_beside_a_second_taker": """
        submit(frames=(1, 2, 3), paused=True)
        submit(frames=(2, 3), existing="overwrite", paused=True, edited=True)
        submit(existing="overwrite", edited=True)
        cancel(job=1)""",
    "replaced_masks": """
        submit_with_masks()
        submit_with_masks(paused=True)
        submit_with_masks(frames=(2, 3))
        resume(job=1)""",
    "resubmitted_job_is_deleted_while_its_command_waits": """
        submit_with_controls(route="command", mode="wait", movie=True, is_early=True)
        resubmit(job=0)
        delete(job=0)
        reach_start_time(job=2)""",
    "plate_that_a_held_job_has_copied": """
        restore_data_folder(newer=(1, 2, 3))
        collect_by_script(job=0)
        submit(frames=(1,), existing="overwrite", edited=True)
        submit_comp(job=1, waits_for_files=True)""",
    "comp_without_a_recorded_spec_reads_a_plate_that_is_coming": """
        submit(frames=(1,), paused=True)
        submit_comp(job=0, waits_for_files=True)
        resume(job=0)
        submit(frames=(1,), existing="overwrite", edited=True, paused=True)""",
    "redirected_job_is_cancelled_after_its_number_was_reused": """
        submit(paused=True)
        deliver(job=0, folder="final")
        submit(edited=True, existing="overwrite")
        cancel(job=0)""",
    "redirected_job_is_deleted_and_its_files_stay": """
        submit()
        deliver(job=0, folder="final")
        submit(edited=True, existing="overwrite", paused=True)
        delete(job=0)""",
    "held_frame_is_rendered_again": """
        restore_data_folder(newer=(1, 2, 3))
        rerender(job=0)
        replace_held_frames(job=0)""",
    "trial_frame": "try_one_frame()",
    "request_for_the_folder_that_a_job_has_left": """
        submit(frames=(1,))
        submit_comp(job=0, waits_for_files=True)
        deliver(job=1, folder="final")
        submit(frames=(1, 2), existing="overwrite", paused=True, edited=True)
        submit_comp(job=2, route="command", waits_for_files=True)
        submit(frames=(1, 2), existing="overwrite", paused=True, edited=True)
        submit(frames=(1,), existing="overwrite", edited=True)""",
    "comp_of_a_frame_that_a_paused_job_has_ceded": """
        submit(frames=(1, 2), paused=True)
        submit(frames=(1,), existing="overwrite", edited=True)
        submit_comp(job=1)""",
    "watched_file_saved_without_a_new_job": """
        submit(route="watched folder", existing="overwrite")
        save_job_file_again(existing="")""",
    "job_file_after_a_watched_one": """
        submit(route="watched folder")
        submit(route="job file", existing="overwrite", edited=True)
        try_one_frame()""",
    "old_job_takes_its_files_back": """
        submit(route="watched folder")
        submit(frames=(2, 3), existing="overwrite", edited=True)
        deliver(job=0, folder="out")""",
    "successor_in_another_folder_owns_no_name": """
        submit(mode="wait", paused=True)
        deliver(job=0, folder="final")
        submit(folder="final", existing="overwrite", edited=True)
        resubmit(job=0)""",
    "resubmission_by_an_admin_keeps_a_newer_file": """
        submit(existing="overwrite")
        submit(existing="overwrite", edited=True)
        submit(existing="overwrite", edited=True, scout=1)
        cancel(job=2)
        resubmit(job=0, by_admin=True)""",
}


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("week")) as running:
        yield running


@pytest.fixture
def watched_farm(farm, monkeypatch):
    monkeypatch.setattr(farm, "looks_at_every_change", True)
    return farm


@pytest.mark.parametrize("name", WEEKS)
def test_a_second_pass_keeps_the_rules(watched_farm, name):
    replay(watched_farm, f'start(disk="shared")\n{WEEKS[name]}', always_lists=False)


def test_a_movie_is_outdated_if_its_frames_are_replaced_while_its_submitter_is_off(watched_farm):
    replay(watched_farm, 'start(disk="direct")\nreplace_overnight()')


def test_no_renderer_writes_to_a_destination_that_was_changed(farm):
    replay(
        farm,
        """start(disk="direct")
        submit(paused=True)
        deliver(job=0)
        set_failing_frames(frames=(2,))
        resume(job=0)""",
    )


@pytest.mark.parametrize("seed", range(1, 7))
def test_a_generated_week_keeps_the_rules(farm, seed):
    generate(farm, [seed], always_lists=seed == 1)


FILMS = {
    "previews_in_a_used_project": """
        update()
        retouch(path="out/yard/yard.0001.png")
        delete_file(path="out/hall/hall.0002.png")
        cut(shot="van", length=3)
        delete_jobs(shot="van")
        preview_change(source="van", then="nothing")
        preview_change(source="chair", then="update")""",
    "comp_without_after": """
        submit_shot(shot="hall")
        submit_shot(shot="comp")
        edit(name="chair")
        submit_shot(shot="hall")
        update()""",
    "lengthened_shot_with_a_movie": """
        update(only="yard")
        cut(shot="yard", length=3)
        update(only="yard")
        delete_jobs(shot="yard")
        delete_file(path="yard.mp4")
        update(only="yard")""",
    "saved_again_at_once": """
        submit_shot(shot="van")
        edit(name="van", by=0)
        delete_file(path="out/van/mask.0002.png")
        update(only="van")
        edit(name="tree")
        update(only="van")""",
    "retouched_and_foreign_files": """
        update(only="hall")
        encode_folder()
        retouch(path="out/hall/hall.0002.png")
        edit(name="hall")
        update(only="hall")
        submit_on_other_machine(shot="hall")
        update(only="hall")""",
    "rerender_of_a_retouched_frame_with_a_pass": """
        update(only="van")
        retouch(path="out/van/van.0001.png")
        rerender(shot="van")
        update(only="van")""",
    "another_render_over_all_frames": """
        update(only="yard")
        render_over(shot="yard")
        update(only="yard")
        delete_file(path="out/yard/yard.0002.png")
        update(only="yard")""",
    "retouch_in_movie": """
        update(only="yard")
        retouch(path="out/yard/yard.0002.png")
        update(only="yard")
        rerender(shot="yard")
        update(only="yard")
        delete_file(path="out/yard/yard.0002.png")
        update(only="yard")""",
    "abandoned_version": """
        update(only="yard")
        update_after_abandoning(shot="yard")""",
    "abandoned_version_that_has_written_nothing": """
        update(only="yard")
        retouch(path="out/yard/yard.0001.png")
        edit(name="yard")
        update(only="yard")
        update_after_abandoning(shot="yard")""",
    "paused_changes": """
        update(only="yard")
        update_after_pausing(shot="yard", then="undo")
        update_after_pausing(shot="yard", then="shorten")""",
    "paused_job_has_only_the_frame_that_is_cut": """
        update(only="hall")
        retouch(path="out/hall/hall.0001.png")
        update_after_pausing(shot="hall", then="shorten")""",
    "restored_backup": """
        update(only="yard")
        edit(name="yard")
        update(only="yard")
        update_after_restoring(path="out/yard/yard.0001.png")""",
    "added_shot_and_some_frames": """
        update(only="hall")
        add_shot()
        update_one_frame(shot="hall", frame=2, edited=True)""",
    "moved_movie_of_several_jobs": """
        update(only="yard")
        cut(shot="yard", length=3)
        update(only="yard")
        move_project(paused="")""",
    "moved_cut_frames": """
        update(only="hall")
        cut(shot="hall", length=3)
        update(only="hall")
        cut(shot="hall", length=2)
        update(only="hall")
        move_project(paused="")""",
    "restored_backup_after_two_moves": """
        update(only="yard")
        edit(name="yard")
        update(only="yard")
        move_project(paused="")
        move_project(paused="")
        update_after_restoring(path="out/yard/yard.0001.png")""",
    "restored_file_that_only_a_result_names": """
        update(only="van")
        edit(name="van")
        update(only="van")
        move_project(paused="")
        update_after_restoring(path="out/van/mask.0001.png")""",
    "moved_project": """
        update(only="yard")
        move_project(paused="yard")""",
    "restored_data_folder": """
        update(only="hall")
        restore_data_folder(shot="hall", paused=True)""",
    "expired_jobs": """
        update(only="hall")
        expire_jobs()
        lose_frames(shot="hall", frames=(2,))
        collect_shot(shot="hall")""",
    "draft_in_other_format": """
        update()
        draft_in_other_format(shot="yard", removed=True)""",
    "updates_on_the_page": """
        update_on_the_page(change="chair")
        update_on_the_page(change="hall", at_once=False)
        update_alone_and_on_the_page(name="yard")""",
    "shots_without_records": """
        share_with_a_trailer(name="yard")
        delete_a_new_shot()""",
    "watched_film": """
        update_by_watched_folder()
        edit(name="hall")
        update_by_watched_folder()""",
}


@pytest.mark.parametrize("name", FILMS)
def test_an_update_gives_a_clean_render(farm, name):
    replay(farm, f'start(disk="shared", film=True)\n{FILMS[name]}', always_lists=False)


def test_the_frames_of_a_job_that_a_restore_has_forgotten_are_no_retouches(farm):
    """A shared volume would have that job's receipts."""
    steps = 'update(only="yard")\nrestore_after_a_trial(shot="yard", frames="2")'
    replay(farm, f'start(disk="local", film=True)\n{steps}', always_lists=False)


DRIVES = {
    "plate_in_another_case": """
        gather_litter()
        move_marks()
        update()
        edit(name="hall")
        update()""",
    "unplugged": 'update_while_unplugged(shot="hall")',
    "read_only": 'return_read_only(shot="yard")',
    "moved_for_good": 'move_for_good(shot="van")',
    "failing": 'update_while_failing(shot="comp")',
    "viewer": "update_beside_viewer()",
    "unplugged_while_rendering": 'lose_drive_while_rendering(shot="hall", trouble="is unplugged")',
    "failing_while_rendering": 'lose_drive_while_rendering(shot="yard", trouble="fails")',
    "hanging_while_rendering": 'lose_drive_while_rendering(shot="hall", trouble="hangs")',
}


@pytest.mark.parametrize("name", DRIVES)
def test_a_film_survives_its_drive(farm, name):
    replay(farm, f'start(disk="drive", film=True)\nupdate()\n{DRIVES[name]}', always_lists=False)


@pytest.mark.parametrize("seed", [1, 2])
def test_a_generated_film_keeps_the_rules(farm, seed):
    generate(farm, [seed], 15, film=True, always_lists=seed == 1)
