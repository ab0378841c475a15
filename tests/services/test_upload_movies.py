"""An upload needs the movie encoder only if its scene asks for a movie."""

from dataclasses import replace
from unittest.mock import Mock

from mesh.model.traits import Picture
from mesh.services.projects.messages import PlannedUpload
from mesh.services.projects.scenes import movie_export

IMAGES = PlannedUpload("blender", "shot", (), (1,), Picture(16, 16), b"", (), 0, ())


def test_a_scene_that_writes_images_has_no_movie_to_warn_about():
    uploads = (IMAGES, replace(IMAGES, movie=Mock()), replace(IMAGES, movie_error=Mock()))
    assert [bool(movie_export(upload, "shot.blend", ()).movie) for upload in uploads] == [False, True, True]
