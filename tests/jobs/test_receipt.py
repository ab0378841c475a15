"""The warning about machines that cannot render an accepted job is optional."""

from mesh.api.client import ApiClient
from mesh.api.errors import BadRequest
from mesh.control.client import Client

pytest_plugins = ("tests.support.cli_fixtures",)


def test_a_failed_request_for_the_machines_does_not_fail_the_submission(mesh, node, monkeypatch):
    original = ApiClient.job

    def fail_once(*_):
        monkeypatch.setattr(ApiClient, "job", original)
        raise BadRequest(reason="no status")

    monkeypatch.setattr(ApiClient, "job", fail_once)

    with Client.connect() as client:
        job = client.submit_scene("triangle.gltf")

    assert [one.hex() for one in node.submitted] == [job]
