"""A renderer that has no disk space to open a scene reports that as a lack of its machine, and not as a failed unit."""

from unittest.mock import Mock

from mesh.engines.protocol import Failed, OpenRefused
from mesh.engines.support.scene_view import NoRoomForView
from mesh.engines.worker.child import RendererChild

ERROR = NoRoomForView(folder="/spool", reason="Disk quota exceeded")


def test_while_it_opens_the_scene(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("mesh.engines.worker.child.scene_of", Mock(side_effect=ERROR))
    child = Mock()

    assert RendererChild.open(child) is None

    child.say.assert_called_once_with(OpenRefused(str(ERROR), retryable=True, no_room=True))


def test_while_it_works_on_a_unit():
    assert RendererChild._failure(Mock(), Mock(attempt=1), ERROR) == Failed(1, str(ERROR), no_room=True)
