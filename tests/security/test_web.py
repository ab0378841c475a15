"""What strangers, other web sites and guests can do on the web ports of real nodes."""

from __future__ import annotations

import re
import socket
import ssl
import struct
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace

import psutil
import pytest
from PIL import Image

from mesh.api.bodies.web import WebLinkRequest
from mesh.api.errors import RefusedByNode
from mesh.api.terms import JobTerms
from mesh.engines import sleep
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish, prepare, submit
from mesh.server.route import Web
from mesh.server.routes.table import ROUTES
from mesh.services.web.certificates import GeneratedCertificate
from mesh.services.web.sharing import SharingChoice
from tests.integration.test_commands import mesh_command
from tests.support.gltf_builder import little_room
from tests.support.real_nodes import wait_for
from tests.support.web_requests import WebUser, zipped
from tools.harness.ports import free_port
from tools.harness.processes import LOOPBACK, running_mesh, start_node

PAUSED = {"paused": True}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """ada is the admin, and allows nothing extra. grace is an artist, and allows everything."""
    folder = tmp_path_factory.mktemp("web")
    for name, allow in (("ada", ""), ("grace", "scripts, commands, files, folders")):
        (folder / name).mkdir()
        settings = f'[web]\nlisten = "{free_port()}"\nmax_upload = "1 MB"\nallow = "{allow}"\n'
        (folder / name / "mesh.toml").write_text(settings)
    with running_mesh(folder, ("ada", "grace")) as nodes:
        yield nodes


@pytest.fixture(scope="module")
def ada(nodes):
    with nodes["ada"].connect() as client:
        yield client


@pytest.fixture(scope="module")
def grace(nodes):
    with nodes["grace"].connect() as client:
        yield client


def path_of(route):
    return re.sub(r"\{\w+\}", "1", route.path)


def paused_job(client, folder):
    (folder / "scene.txt").write_text("<script>alert(1)</script>")
    wish = JobWish(sleep.Sleep(), Wish(folder / "scene.txt", sleep.Options()), terms=JobTerms(paused=True))
    return submit(client, prepare(wish)).job.hex()


@contextmanager
def websocket(user, **headers):
    """Yields the status of the handshake, and a function that waits for the code with which the node closes it."""
    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
    with closing(user.connection()) as connection:
        connection.request(
            "GET",
            "/v1/events?after=999999",
            None,
            {**user.headers, **upgrade, **headers, "Sec-WebSocket-Key": "a" * 22 + "=="},
        )
        with connection.sock.makefile("rb") as stream:
            status = int(stream.readline().split()[1])
            while stream.readline().strip():
                pass

            def close_code():
                opcode, _, code = struct.unpack(">BBH", stream.read(4))
                assert opcode == 0x88
                return code

            yield status, close_code


def test_a_stranger_gets_the_page_s_files_and_nothing_else(ada):
    user = WebUser.of(ada)
    stranger = user.with_headers({})
    assert user.get("/v1/status").status == stranger.get("/js/main.js").status == 200
    assert {stranger.request(route.method, path_of(route), None).status for route in ROUTES} == {401}
    assert {stranger.get(path).status for path in ("/../errors.py", "/js/%2e%2e/%2e%2e/errors.py")} == {401}
    with websocket(stranger) as (refused, _), websocket(user) as (accepted, _):
        assert (refused, accepted) == (403, 101)


def test_guessing_links_is_throttled_for_that_address_only(ada):
    user = WebUser.of(ada)
    guesser = replace(user, headers={"Authorization": "Bearer guess"}, source="127.0.0.9")
    answers = [guesser.post("/v1/web/login", headers={"X-Forwarded-For": f"192.0.2.{n}"}) for n in range(30)]
    assert [answer.status for answer in answers[:10]] == [401] * 10
    assert any(answer.status == 429 and answer.headers["retry-after"] for answer in answers)
    assert user.post("/v1/web/login").status == 200


def test_malformed_requests_and_refused_bodies_do_not_stop_the_node(ada):
    user = WebUser.of(ada)
    for data in (
        b"\0\xff" * 99,
        b"GET /\xff HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes(99),
    ):
        with closing(user.connection()) as connection:
            connection.send(data)
            connection.sock.recv(100)
    assert user.with_headers({}).post("/v1/blobs", bytes(3_000_000)).status == 401
    assert user.get("/v1/status").status == 200


def test_another_site_cannot_use_a_login(ada):
    script = WebUser.of(ada, "admin")
    cookie = script.post("/v1/web/login").headers["set-cookie"].split("; ")
    assert {"HttpOnly", "SameSite=Strict", "Secure"} <= set(cookie)
    browser = script.logged_in()
    own = browser.url.partition("/#")[0]
    assert browser.post("/v1/free", headers={"Origin": own}).status == 200
    for headers in (
        {"Origin": "https://evil.example"},
        {"Origin": "https://127.0.0.1:1"},
        {"Origin": "null"},
        {"Sec-Fetch-Site": "same-site"},
        {"X-CSRF-Token": "wrong"},
        {"Host": "evil.example"},
    ):
        assert browser.post("/v1/free", headers=headers).status == 403, headers
    with (
        websocket(browser, Origin="https://evil.example") as (refused, _),
        websocket(browser, Origin=own) as (accepted, _),
    ):
        assert (refused, accepted) == (403, 101)


def test_a_cookie_alone_only_views_and_a_local_login_stays_local(ada, grace):
    owner = WebUser.of(ada, shared=False)
    browser = owner.logged_in()
    cookie = browser.with_headers({"Cookie": browser.headers["Cookie"]})
    assert [user.get("/v1/web/session").json["role"] for user in (browser, cookie)] == ["admin", "viewer"]
    shared = WebUser.of(ada)
    renamed = {"Cookie": browser.headers["Cookie"].replace("-local=", "=")}
    assert {shared.with_headers(one).get("/v1/status").status for one in (owner.headers, renamed)} == {401}
    other = WebUser.of(grace, shared=False).logged_in()
    assert other.headers["Cookie"].partition("=")[0] != browser.headers["Cookie"].partition("=")[0]


def test_a_link_for_the_browser_s_command_line_works_once(ada):
    link = WebUser.of(ada, shared=False, once=True)
    assert link.get("/v1/status").status == 401
    assert link.logged_in().get("/v1/status").status == 200
    assert link.post("/v1/web/login").status == 401


@pytest.mark.parametrize("role", ["viewer", "worker", "artist", "admin"])
def test_a_role_is_refused_every_route_above_it(ada, role):
    user, above = WebUser.of(ada, role), list(Web)[list(Web).index(Web(role)) + 1 :]
    assert {user.request(one.method, path_of(one), None).status for one in ROUTES if one.web in above} == {
        403
    }


def test_a_link_has_no_more_rights_than_its_role_or_its_node(ada, grace, tmp_path):
    own, other = paused_job(ada, tmp_path), paused_job(grace, tmp_path)
    wait_for(ada, lambda mesh: any(job.job == other for job in mesh.jobs))
    artist, admin = WebUser.of(ada, "artist"), WebUser.of(ada, "admin")
    for path, body in (
        (f"/v1/jobs/{other}/cancel", {}),
        ("/v1/jobs/delete", {"jobs": [own, other]}),
        ("/v1/machines/resume", {"names": ["grace"]}),
        ("/v1/machines/resume", {"all": True}),
        ("/v1/web/links", {"role": "admin", "shared": True}),
    ):
        assert (artist.post(path, body).kind, admin.post(path, body).kind) == ("RoleTooLow", "ok"), path
    assert artist.post(f"/v1/jobs/{paused_job(ada, tmp_path)}/cancel").kind == "ok"
    assert artist.post("/v1/machines/resume", {"names": ["ada"]}).kind == "ok"
    assert artist.post("/v1/web/links/revoke", {"link": admin.link}).kind == "UnknownWebLink"
    with pytest.raises(RefusedByNode, match="You need the role admin"):
        WebUser.of(grace, "admin")


def test_revoking_a_link_ends_its_sessions_its_websockets_and_the_links_made_with_it(ada):
    script = WebUser.of(ada, "artist")
    browser = script.logged_in()
    token = browser.post("/v1/web/links", {"shared": True}).json["token"]
    users = script, browser, script.with_headers({"Authorization": f"Bearer {token}"})
    assert {user.get("/v1/jobs").status for user in users} == {200}
    with websocket(browser) as (_, close_code):
        ada.revoke_web_links(script.link)
        assert close_code() == 4401
    assert {user.get("/v1/jobs").status for user in users} == {401}


def test_expiry_and_logging_out_close_websockets_too(ada):
    with websocket(WebUser.of(ada, hours=3 / 3600)) as (status, expired):
        assert status == 101
        browser = WebUser.of(ada).logged_in()
        with websocket(browser) as (_, logged_out):
            browser.post("/v1/web/logout")
            assert (logged_out(), expired()) == (4401, 4401)
    assert browser.get("/v1/jobs").status == 401


def test_a_member_s_file_is_never_active_content(ada, tmp_path):
    user, job = WebUser.of(ada), paused_job(ada, tmp_path)
    answer = user.get(f"/v1/blobs/{ada.plan(job).files[0].blob.hex()}?job={job}")
    assert answer.body.startswith(b"<script>")
    names = "content-type", "content-disposition", "x-content-type-options"
    assert [answer.headers[name] for name in names] == ["application/octet-stream", "attachment", "nosniff"]
    assert "sandbox" in answer.headers["content-security-policy"]
    policy = user.get("/").headers["content-security-policy"]
    assert "default-src 'none'" in policy and "unsafe" not in policy


def test_scripts_commands_files_and_folders_need_the_owner_s_permission(ada, grace, tmp_path):
    def kinds(client):
        user, job = WebUser.of(client, "artist"), paused_job(client, tmp_path)
        blob = user.post("/v1/blobs", b"scene").json
        base = {
            "name": "n",
            "submitter": "s",
            "engine": "sleep",
            "options": {},
            "frames": [1],
            "terms": PAUSED,
        }
        plain = base | {
            "files": [{"path": "a", **blob}],
            "entry": "a",
            "build": "b",
            "picture": {"width": 8, "height": 8},
        }
        assert user.post("/v1/jobs", plain).kind == "ok"
        place = {"output": str(tmp_path / "out")}
        scripts = {"engine": "blender", "options": {"allow_scripts": True}}
        requests = [
            *(("/v1/jobs", plain | change) for change in (scripts, {"engine": "command"})),
            ("/v1/jobs", plain | {"source": {"project": str(tmp_path)}}),
            ("/v1/jobs", plain | {"terms": PAUSED | {"destination": place}}),
            (
                "/v1/pending-jobs",
                base | {"scene": str(tmp_path / "a"), "folder": str(tmp_path), "size": None},
            ),
            ("/v1/uploads", {"names": [], "paths": [], "marks": [], "sizes": [1]}),
            ("/v1/blobs?mark=m", b"false"),
            ("/v1/blobs/known", {"marks": ["m"]}),
            (f"/v1/jobs/{job}/delivery", place),
            (f"/v1/jobs/{job}/missing-files", {"upload": [str(tmp_path)]}),
        ]
        uploads = scripts, {"engine": "command"}, {"engine": "sleep", "terms": {"destination": place}}
        answers = [user.post(*request) for request in requests]
        answers += [user.submit("a.txt", b"scene", frames="none", **request) for request in uploads]
        assert all(answer.status < 500 for answer in answers)
        return {answer.kind for answer in answers}

    assert kinds(ada) == {"NotAllowedOnWeb"}
    assert "NotAllowedOnWeb" not in kinds(grace)
    update = {"name": "n", "submitter": "s", "engine": "sleep", "options": {}, "frames": [1]}
    update |= {
        "scene": "/a",
        "folder": "/",
        "size": None,
        "spec": {"engine": "command", "update": True},
    }
    assert WebUser.of(grace, "artist").post("/v1/pending-jobs", update).kind == "WebRefusal"


def test_an_upload_reads_nothing_outside_itself(ada, tmp_path):
    sky = tmp_path / "sky.png"
    Image.new("RGB", (8, 4), "white").save(sky)
    user, project = (
        WebUser.of(ada, "artist"),
        zipped({"room.glb": little_room().glb(), "sky.png": sky.read_bytes()}),
    )
    inside = user.submit("room.zip", project, options={"environment": "sky.png"}, terms=PAUSED)
    assert inside.kind == "ok", inside.body
    assert {file.path for file in ada.plan(inside.json["status"]["job"]).files} == {"room.glb", "sky.png"}
    outside = user.submit("room.zip", project, options={"environment": str(sky)}, terms=PAUSED)
    assert "NotInUpload" in {error["kind"] for error in outside.json["each"] or [outside.json]}
    assert user.submit("a.txt", b"a", scene=str(sky), engine="sleep").kind == "BadProject"


def test_an_upload_stays_within_its_folder_and_its_limits_and_is_deleted(ada, nodes):
    user, home = WebUser.of(ada, "artist"), nodes["ada"].home
    for name, data, kind in (
        ("a.zip", zipped({"../../../../evil": b"1"}), "BadArchive"),
        ("a.zip", zipped({"a.glb": bytes(4_000_001)}), "BadArchive"),
        ("..%2F..%2F..%2F..%2Fevil", b"1", "BadRequest"),
        ("a.glb", bytes(1_000_001), "UploadTooLarge"),
    ):
        assert user.post(f"/v1/projects?name={name}", data).kind == kind
    assert user.request("POST", "/v1/blobs", iter([bytes(500_000)] * 4)).kind == "UploadTooLarge"
    assert not (home / "evil").exists()
    wait_for(ada, lambda _: not any((home / "spool/projects").iterdir()))


def test_the_owner_s_certificate_is_used_and_a_missing_one_stops_only_the_page(tmp_path):
    (tmp_path / "solo").mkdir()
    settings = f'[web]\nlisten = "{free_port()}"\ncertificate = "{tmp_path}/certificate.pem"\n'
    (tmp_path / "solo/mesh.toml").write_text(settings)
    with running_mesh(tmp_path, ("solo",)) as nodes, nodes["solo"].connect() as client:
        with pytest.raises(RefusedByNode, match=r"certificate\.pem cannot be read"):
            client.web_link(WebLinkRequest(shared=True))
        own = GeneratedCertificate(tmp_path, "own", lambda: "127.0.0.1", ())
        url = client.web_link(WebLinkRequest(shared=True)).url
        assert WebUser(url, "", ssl.create_default_context(cadata=own.authority)).get("/").status == 200


def test_logins_and_revocations_survive_a_restart_and_an_unused_page_opens_no_port(tmp_path):
    def ports(node):
        return {
            one.laddr.port
            for one in psutil.Process(node.process.pid).net_connections()
            if one.status == "LISTEN"
        }

    with running_mesh(tmp_path, ("solo",)) as nodes, nodes["solo"].connect() as client:
        assert len(ports(nodes["solo"])) == 1
        kept, revoked = (WebUser.of(client, shared=False).logged_in() for _ in range(2))
        assert len(ports(nodes["solo"])) == 2
        client.revoke_web_links(revoked.link)
        assert kept.post("/v1/projects?name=left.glb", b"1").status == 200
    node = start_node("solo", tmp_path / "solo", *LOOPBACK)
    try:
        node.connect().close()
        assert (kept.post("/v1/free").status, revoked.get("/v1/jobs").status) == (200, 401)
        assert not list(node.home.rglob("left.glb"))
    finally:
        node.end()


def test_only_the_machine_s_own_user_turns_sharing_on_and_turning_it_off_ends_every_link(tmp_path):
    with running_mesh(tmp_path, ("solo",)) as nodes, nodes["solo"].connect() as client, ExitStack() as taken:
        admin = WebUser.of(client, "admin", shared=False)
        assert admin.request("PUT", "/v1/web/sharing", '{"enabled": true}').status == 403
        assert admin.get("/v1/program").json["python"] == "" != client.program().python
        refusal = admin.post("/v1/web/links", {"shared": True}).json["error"]
        with suppress(OSError):  # another test may have the usual port
            taken.enter_context(socket.create_server(("127.0.0.1", 7443)))

        turned_on = mesh_command(nodes["solo"].home, *re.findall("`mesh (.*?)`", refusal)[0].split())

        assert "shared at https://127.0.0.1:" in turned_on.stdout
        producer = WebUser.of(client).logged_in()
    node = start_node("solo", tmp_path / "solo", *LOOPBACK)
    try:
        with node.connect() as client:
            client.web_authority()  # waits for the port
            assert producer.get("/v1/jobs").status == 200
            with websocket(producer) as (status, _):
                assert (status, client.set_web_sharing(enabled=False).enabled) == (101, False)
            with pytest.raises(ConnectionRefusedError):
                producer.get("/v1/jobs")
            again = replace(producer, url=client.set_web_sharing(enabled=True).url)
            assert (again.get("/v1/jobs").status, admin.get("/v1/jobs").status) == (401, 200)
    finally:
        node.end()


def test_sharing_is_off_in_another_mesh_and_if_its_file_is_damaged(tmp_path):
    file = tmp_path / "sharing.json"
    SharingChoice(file, "ours").save(7444)
    assert [SharingChoice(file, mesh).port for mesh in ("ours", "other")] == [7444, 0]
    file.write_text("{")
    assert SharingChoice(file, "ours").port == 0


def test_sharing_that_mesh_toml_turns_on_is_turned_off_only_there(ada):
    assert ada.set_web_sharing(enabled=True).configured
    with pytest.raises(RefusedByNode, match="Remove that line"):
        ada.set_web_sharing(enabled=False)


def test_turning_sharing_on_never_opens_a_port_without_tls(tmp_path):
    (tmp_path / "solo").mkdir()
    (tmp_path / "solo/mesh.toml").write_text('[web]\ntls = false\nurl = "https://localhost/"\n')
    with running_mesh(tmp_path, ("solo",)) as nodes, nodes["solo"].connect() as client:
        with pytest.raises(RefusedByNode, match="needs `listen`"):
            client.set_web_sharing(enabled=True)
        assert not client.web_sharing().enabled
