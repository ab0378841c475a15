"""A word that is one thing's name and the start of another's id never changes the wrong one."""

import json
import re
from collections import Counter
from contextlib import chdir
from itertools import count

import pytest
from click.testing import CliRunner

from mesh.cli.app import program
from mesh.errors import ExitCode, MeshError
from mesh.model.history import HistoryFilter
from mesh.model.status import JobState
from tests.support.gltf_builder import triangle
from tests.support.real_nodes import wait_for
from tools.harness.processes import LOOPBACK, running_mesh, start_node, wait_for_members


class Farm:
    def __init__(self, node, client):
        self.node, self.client, self._numbers = node, client, count(1)

    def mesh(self, line):
        with chdir(self.node.home.parent):
            done = CliRunner().invoke(program, line, env=self.node.environment, catch_exceptions=False)
        assert done.exit_code == 0, done.output
        return done.stdout

    def refusal(self, line):
        with pytest.raises(MeshError) as raised:
            self.mesh(line)
        assert raised.value.exit_code == ExitCode.USAGE
        return str(raised.value)

    def submit(self, name, flags="--paused"):
        line = f"submit scene.glb --name {name} --seed {next(self._numbers)} --resolution 8x8 {flags} --detach --json"
        return self.client.job(json.loads(self.mesh(line))["job"]).status

    def clash(self):
        """Return a job, and another that is named like the start of its id."""
        hero = self.submit("hero")
        return hero, self.submit(hero.job[:6])


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    folder = tmp_path_factory.mktemp("names")
    (folder / "scene.glb").write_bytes(triangle().glb())
    with running_mesh(folder, ("ada",)) as nodes, nodes["ada"].connect() as client:
        yield Farm(nodes["ada"], client)


@pytest.fixture(scope="module")
def clash(farm):
    return farm.clash()


@pytest.mark.parametrize(
    "line",
    [
        *(f"{word} JOB" for word in ("delete", "cancel", "pause", "resume", "retry", "resubmit", "finish")),
        "continue JOB --time-limit 1m",
        "rerender JOB --frames 1",
        "edit JOB --priority 3",
        "exclude JOB ada",
        "include JOB ada",
        "files JOB --without x.png",
        "collect JOB --deliver -o out",
        "cancel HERO JOB",
        "delete HERO JOB",
    ],
)
def test_a_command_that_changes_a_job_refuses_and_names_both(farm, clash, line):
    hero, shot = clash

    message = farm.refusal(line.replace("JOB", shot.name).replace("HERO", hero.short))

    assert f"{shot.short} ({shot.name}, paused), {hero.short} (hero, paused)" in message
    assert {farm.client.job(one.job).status.state for one in clash} == {JobState.PAUSED}


def test_the_api_refuses_too(farm, clash):
    with pytest.raises(MeshError, match="matches several jobs"):
        farm.client.act(clash[1].name, "cancel")


def test_reading_takes_the_name(farm, clash):
    _, shot = clash

    assert json.loads(farm.mesh(f"show {shot.name} --json"))["status"]["job"] == shot.job
    assert farm.client.results(shot.name, 0).status.job == shot.job
    assert shot.name in farm.submit("comp", f"--after {shot.name}").waiting


def test_the_history_takes_the_name(farm):
    hero, shot = farm.clash()
    farm.mesh(f"cancel {hero.short} {shot.short}")
    wait_for(farm.client, lambda _: {hero.job, shot.job} <= {one.job for one in farm.client.history().jobs})

    for text, job in ((shot.name, shot), (hero.short, hero), (hero.job[:7], hero)):
        assert [one.job for one in farm.client.history(HistoryFilter(job=text)).jobs] == [job.job]


@pytest.mark.parametrize("scene", ["", "-Night"])
def test_the_name_of_a_deleted_job_does_not_pass_to_the_other(farm, scene):
    hero = farm.submit("hero")
    shot = farm.submit(hero.job[:6] + scene)
    farm.mesh(f"delete {shot.short}")

    assert "deleted" in farm.refusal(f"delete {hero.job[:6]}")
    assert farm.client.job(hero.job).status.state is JobState.PAUSED


def test_the_name_of_a_job_deleted_while_it_waited_for_files_does_not_pass_to_the_other(farm):
    hero = farm.submit("hero")
    name = hero.job[:6]
    line = f"submit later.glb --name {name} --wait-for-files --detach --json"
    farm.mesh(f"delete {json.loads(farm.mesh(line))['job']}")

    assert "was deleted on ada" in farm.refusal(f"delete {name}")
    assert farm.client.job(hero.job).status.state is JobState.PAUSED
    assert name not in [job.name for job in farm.client.jobs()]


def test_a_printed_id_wins_over_a_name_even_after_its_job_is_deleted(farm):
    hero = farm.submit("hero")
    namesake = farm.submit(hero.short)

    assert farm.mesh(f"delete {hero.short}").startswith("hero ")
    assert "deleted" in farm.refusal(f"delete {hero.short}")
    assert farm.client.job(namesake.job).status.state is JobState.PAUSED


def test_machines_follow_the_same_rules(farm, clash, tmp_path):
    ada = farm.client.node("ada")
    name = ada.node[:6]
    other = start_node(name, tmp_path, *LOOPBACK, "--no-render", code=farm.client.invite(1, 1.0))
    try:
        wait_for_members(farm.node, 2)
        found = json.loads(farm.mesh(f"nodes {name} --json"))
        assert found["name"] == name
        for line in (
            "remove %s",
            "grant %s admin",
            "revoke %s",
            "machine drain %s",
            f"exclude {clash[0].short} %s",
        ):
            assert f"{found['short']} ({name}), {ada.short} (ada)" in farm.refusal(line % name)
        for line in ("machine drain %s", "grant %s admin"):
            (undo,) = re.findall("`mesh (.+)`", farm.mesh(line % found["short"]))
            assert farm.mesh(undo).startswith(f"{name} is ")
    finally:
        other.end()

    farm.mesh(f"remove {found['short']}")
    farm.refusal(f"machine drain {name}")


def test_an_invite_is_withdrawn_only_by_a_word_that_fits_no_other(farm):
    for _ in range(17):  # two of them begin with the same digit
        farm.client.invite(1, 1.0)
    before = farm.client.invites()
    ((digit, _),) = Counter(one.short[0] for one in before).most_common(1)

    assert "matches several invites" in farm.refusal(f"invites --withdraw {digit}")
    assert "No open invite" in farm.refusal("invites --withdraw -")
    assert "it is empty" in farm.refusal("invites --withdraw ''")
    farm.mesh(f"invites --withdraw {before[0].short}")

    assert farm.client.invites() == before[1:]
