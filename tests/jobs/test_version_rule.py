"""Which jobs without a stored version are one version, judged from their recipes alone."""

import pytest

from mesh.jobs.results.recipes import Input, JobRecipe
from mesh.jobs.results.version_rule import version_keys

SCENE = Input("shot.blend", "/film/shot.blend", mark="m", digest="scene")
LIBRARY = Input("props.blend", "/film/props.blend", digest="props")


def recipe(*inputs, implied=None, **options):
    return JobRecipe("shot", {"engine": "blender", **options}, inputs, scan={"implied": implied})


def late(name, digest):
    return Input("", f"/film/{name}", digest=digest)


def versions(*recipes):
    """One letter for each job."""
    keys = version_keys({str(number): recipe for number, recipe in enumerate(recipes)})
    in_order = [keys[str(number)] for number in range(len(recipes))]
    return "".join("abc"[list(dict.fromkeys(in_order)).index(key)] for key in in_order)


CASES = {
    "a late file changed": ("ab", recipe(SCENE, late("x", "1")), recipe(SCENE, late("x", "2"))),
    "a late file appeared": ("ab", recipe(SCENE, late("x", "")), recipe(SCENE, late("x", "1"))),
    "other frames read other late files": (
        "aa",
        recipe(SCENE, late("x", "1")),
        recipe(SCENE, late("y", "2")),
    ),
    "a job without the late file is no bridge": (
        "aab",
        recipe(SCENE, late("x", "1")),
        recipe(SCENE),
        recipe(SCENE, late("x", "2")),
    ),
    "a digest has not arrived yet": ("aa", recipe(SCENE), recipe(SCENE._replace(digest=""))),
    "a library changed and was reverted": (
        "aba",
        *(recipe(SCENE, LIBRARY._replace(digest=digest)) for digest in "121"),
    ),
    "the library is now the scene": ("ab", recipe(SCENE, LIBRARY), recipe(LIBRARY, SCENE)),
    "the open scene is named": ("aa", recipe(SCENE, implied={"scene": "Day"}), recipe(SCENE, scene="Day")),
    "another scene is named": ("ab", recipe(SCENE, implied={"scene": "Day"}), recipe(SCENE, scene="Night")),
    "the inputs are unknown": ("ab", recipe(), recipe()),
}


@pytest.mark.parametrize("name", CASES)
def test_jobs_are_one_version_unless_their_records_differ(name):
    expected, *recipes = CASES[name]
    assert versions(*recipes) == expected
