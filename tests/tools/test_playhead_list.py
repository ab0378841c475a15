"""Kinds of animation that depend on a race are never listed as safe, however their trials end."""

import pytest

from mesh.engines.blender.inside.playhead.afresh import read_table
from tools.differential.playheads.trials import Findings


@pytest.mark.parametrize(
    ("holder", "name"),
    [("Armature/Bone", "hide"), ("Armature/BoneCollection", "is_visible"), ("Object/ArrayModifier", "count")],
)
def test_a_race_that_was_won_in_its_trial_is_not_safe(holder, name):
    shown = {(holder, name, "keyed"), (holder, name, "relayed")}
    assert Findings(shown).safe == {(holder, name, "keyed")}


def test_the_stored_list_obeys_the_rules():
    for version, entries in read_table().items():
        assert entries - Findings(entries).safe == set(), version
