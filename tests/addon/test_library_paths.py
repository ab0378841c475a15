"""The add-on takes a library for gone only if none of the farm's repairs can find it."""

import pytest

from mesh.addon.render_mesh.library_paths import farm_may_find


@pytest.mark.parametrize(
    ("path", "may_find"),
    [
        ("//../lib/Bühne.blend", True),
        ("//..\\LIB\\bühne.blend", True),
        ("//../lib/Bu\u0308hne.blend", True),
        ("P:\\film\\gone.blend", True),
        ("/Volumes/film/gone.blend", True),
        ("//nas/film/gone.blend", True),
        ("lib/gone.blend", True),
        ("//gone.blend", False),
        ("//gone/Bühne.blend", False),
        ("//../LIB/gone.blend", False),
    ],
)
def test_only_a_relative_path_without_a_file_in_any_spelling_is_gone(tmp_path, path, may_find):
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib" / "Bühne.blend").touch()

    assert farm_may_find(path, str(tmp_path / "shots" / "010.blend")) == may_find
